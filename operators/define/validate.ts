import { InvalidCommand, type CommandIssue } from '../../lib/errors.ts'
import { andThen, type CommandRule } from '../support/commandRules.ts'
import type { SchemaIssue, SchemaResult, StandardSchema } from '../types/schema.ts'

/** A long list from a client can have an issue for each item. */
const MAX_ISSUES = 100

/** Checks the fields of a command. The schema gets `type` only if it asks for it, because a strict one would refuse it. */
export const validatorOf =
  (type: string, schema: StandardSchema): NonNullable<CommandRule['validate']> =>
  (command) => {
    const { type: own, ...fields } = command as { readonly type: string }
    const result = andThen(schema['~standard'].validate(fields), (first) =>
      first.issues?.some((issue) => toIssue(issue).path[0] === 'type')
        ? schema['~standard'].validate({ type: own, ...fields })
        : first,
    )
    return andThen(result, (last) => commandIn(last, type))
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
