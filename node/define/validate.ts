import { InvalidCommand, type CommandIssue } from '../../lib/protocol/errors.ts'
import { isPending, type CommandRule } from '../../lib/support/commandRules.ts'
import type { Awaitable } from '../../lib/types/durableMachine.ts'
import type { SchemaIssue, SchemaResult, StandardSchema } from '../../lib/types/schema.ts'

/** A long list from a client can have an issue for each item. */
const MAX_ISSUES = 100

/**
 * How a schema gets the `type` of a command. A `hidden` one is not enumerable: a schema that names it finds it, and a
 * strict one does not. Until that has worked once, it is `watched`, which shows whether a refusal is about `type`.
 */
type Form = 'watched' | 'hidden' | 'absent' | 'shown'

/** The form for a schema that has stumbled over another: it has copied the command, or forbids even a hidden `type`. */
const NEXT: Partial<Record<Form, Form>> = { watched: 'absent', hidden: 'absent', absent: 'shown' }

/** Checks the fields of a command. Each command begins with the form that the schema has accepted last. */
export function validatorOf(
  type: string,
  schema: StandardSchema,
): NonNullable<CommandRule['validate']> {
  let accepted: Form = 'watched'
  function check(command: object, form: Form): Awaitable<object> {
    const look: Look = { has: false, get: form === 'hidden' }
    const onResult = (result: SchemaResult): Awaitable<object> => {
      const next = NEXT[form]
      if (!result.issues) accepted = form === 'watched' ? 'hidden' : form
      else if (next && isAboutType(result.issues, look)) return check(command, next)
      return commandIn(result, type)
    }
    // `structuredClone` refuses a proxy.
    const onError = (error: unknown): Awaitable<object> => {
      if (form !== 'watched' || (error as Error | undefined)?.name !== 'DataCloneError') throw error
      return check(command, 'absent')
    }
    try {
      const result = schema['~standard'].validate(inForm(command, form, look))
      return isPending(result) ? result.then(onResult, onError) : onResult(result)
    } catch (error) {
      return onError(error)
    }
  }
  return (command) => check(command as object, accepted)
}

/** Whether a schema has asked if `type` is there, and whether it has read it. */
type Look = Record<'has' | 'get', boolean>

function inForm(command: object, form: Form, look: Look): object {
  const { type, ...fields } = command as { readonly type: string }
  if (form === 'absent') return fields
  if (form === 'shown') return { type, ...fields }
  Object.defineProperty(fields, 'type', { value: type, writable: true, configurable: true })
  if (form === 'hidden') return fields
  return new Proxy(fields, {
    has: (target, key) => ((look.has ||= key === 'type'), Reflect.has(target, key)),
    get: (target, key): unknown => ((look.get ||= key === 'type'), Reflect.get(target, key)),
  })
}

/** A union keeps the issues of its branches in `errors` (zod, ArkType) or `issues` (valibot). */
type UnionIssue = SchemaIssue & Partial<Record<'errors' | 'issues', unknown>>

function isAboutType(issues: readonly UnionIssue[], look: Look): boolean {
  const isAtType = (issue: unknown) => toIssue(Object(issue) as SchemaIssue).path[0] === 'type'
  if (issues.some(isAtType)) return true
  if (look.get) return false
  return look.has || issues.some((union) => [union.errors, union.issues].flat(2).some(isAtType))
}

function commandIn(result: SchemaResult, type: string): object {
  if (result.issues) throw new InvalidCommand(type, result.issues.slice(0, MAX_ISSUES).map(toIssue))
  const { value } = result
  if (Object.prototype.toString.call(value) !== '[object Object]') {
    throw new TypeError(
      `the schema of "${type}" must give an object with the fields of the command`,
    )
  }
  return { ...(value as object), type }
}

const toIssue = ({ path = [], message }: SchemaIssue): CommandIssue => ({
  path: Array.from(path, (step) => {
    const key = typeof step === 'object' && step !== null ? step.key : step
    return typeof key === 'number' ? key : String(key)
  }),
  message,
})
