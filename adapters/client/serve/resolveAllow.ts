import { ConfigError, isRaftError } from '../../../lib/protocol/errors.ts'
import { isPending } from '../../../lib/support/commandRules.ts'
import { ONLY_READS } from '../../../lib/support/onlyReads.ts'
import type { Allow, Permission, RequestKind } from './allow.ts'
import type { ClientHandlerOptions } from './handlerOptions.ts'

/** The options of a listener in one form. */
export interface Policy {
  readonly allow: Allow
  /** Whether a check of the application gets such a value, and so can write into it. */
  readonly mayWrite: Readonly<Record<RequestKind, boolean>>
  /** A function of `allow`, as the user has named it. */
  readonly nameOf: (name: keyof Allow) => string
  /** What the options leave open, although they restrict something else. */
  readonly warning: string | undefined
}

const yes = (): true => true

const EVERYTHING: Required<Allow> = {
  command: yes,
  query: yes,
  commits: yes,
  watch: yes,
  oldClient: yes,
  oldSession: yes,
}

const DEPRECATED = {
  command: 'checkCommand',
  query: 'checkQuestion',
  commits: 'checkCommits',
} as const

type Options = ClientHandlerOptions<unknown, unknown>

/** Checks the option `allow`, or translates the deprecated checks to it. Throws `ConfigError`. */
export function resolveAllow<C, Q, R>(given: ClientHandlerOptions<C, Q, R>): Policy {
  const options = given as Options
  const { allow } = options
  if (allow === undefined) return fromDeprecated(options)
  for (const [name, old] of Object.entries(DEPRECATED)) {
    if (options[old] === undefined) continue
    throw new ConfigError(old, 'given together with `allow`', `moved to allow.${name}`)
  }
  checkAllow(allow)
  const onlyReads = ONLY_READS in allow
  const mayWrite = { command: !onlyReads, query: !onlyReads, watch: !onlyReads, commits: false }
  return { allow, mayWrite, nameOf: (name) => `allow.${name}`, warning: undefined }
}

function checkAllow(allow: unknown): void {
  if (typeof allow !== 'object' || allow === null || Array.isArray(allow) || isPending(allow))
    throw new ConfigError('allow', allow, 'an object of functions, such as { query: () => true }')
  for (const [name, check] of Object.entries(allow)) {
    if (!Object.hasOwn(EVERYTHING, name))
      throw new ConfigError('a key of allow', name, `one of ${Object.keys(EVERYTHING).join(', ')}`)
    if (check !== undefined && typeof check !== 'function')
      throw new ConfigError(`allow.${name}`, check, 'a function, such as () => true, or left out')
  }
}

function fromDeprecated(options: Options): Policy {
  const allow: Allow = {
    ...EVERYTHING,
    command: (command, { request }) => permissionOf(() => options.checkCommand?.(command, request)),
    query: (query, { request }) => permissionOf(() => options.checkQuestion?.(query, request)),
    commits: ({ request }) => permissionOf(() => options.checkCommits?.(request)),
  }
  const names: Partial<Record<keyof Allow, string>> = DEPRECATED
  const mayWrite = {
    command: options.checkCommand !== undefined,
    query: options.checkQuestion !== undefined,
    watch: false,
    commits: false,
  }
  return { allow, mayWrite, nameOf: (name) => names[name] ?? name, warning: warningOf(options) }
}

/** A deprecated check returns a fault, or `undefined` for none. */
function permissionOf(check: () => unknown): Permission {
  try {
    const fault = check()
    return isPending(fault) ? Promise.resolve(fault).then(fromFault, fromThrown) : fromFault(fault)
  } catch (error) {
    return fromThrown(error)
  }
}

const fromFault = (fault: unknown): Awaited<Permission> =>
  typeof fault === 'string' || isRaftError(fault) ? fault : fault === undefined

/** Released programs throw these to refuse a command. */
function fromThrown(error: unknown): Awaited<Permission> {
  if (isRefusal(error)) return error
  throw error
}

const REFUSALS = ['rejected', 'command-too-large', 'not-replicable', 'overloaded']

/** Whether an error says why a request cannot be accepted. */
export const isRefusal = (error: unknown): error is Extract<Permission, Error> =>
  isRaftError(error) && REFUSALS.includes(error.code)

function warningOf({ checkCommand, checkQuestion, checkCommits }: Options): string | undefined {
  if ((checkCommand ?? checkQuestion) === undefined || checkCommits !== undefined) return undefined
  return (
    'every client can read all commands with client.commits(), because checkCommand and checkQuestion do not ' +
    'cover that: replace them with the option `allow`, which refuses all that it does not name'
  )
}
