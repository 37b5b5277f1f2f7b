import {
  CommandFailed,
  CommandTooLarge,
  Compacted,
  InvalidCommand,
  isRaftError,
  messageOf,
  NoSpace,
  NotLeader,
  Overloaded,
  type CommandIssue,
  type RaftError,
} from '../../../lib/protocol/errors.ts'
import { SessionExpired } from '../../../lib/protocol/requests/sessions.ts'
import { NotReplicable, type Codec } from '../../../lib/codec.ts'
import { ServerError, InvalidRequest, ResultLost } from './errors.ts'

/** An error as it is sent: code, message, outcome, and details that depend on the code. */
type WireError = readonly [
  code: string,
  message: string,
  isUnknown: boolean,
  isRetryable: boolean,
  ...details: readonly unknown[],
]

export function encodeError(
  error: unknown,
  codec: Codec<unknown>,
  maxBytes = Infinity,
): Uint8Array {
  const described = describeError(error)
  const bytes = codec.encode(described)
  return bytes.length <= maxBytes ? bytes : codec.encode(shortened(described))
}

/** A message can quote a large value, and a schema can find any number of issues. */
function shortened(value: unknown): unknown {
  if (typeof value === 'string')
    return value.length > 200 ? `${value.slice(0, 200).replace(/\p{Cs}$/u, '')}…` : value
  if (Array.isArray(value)) return value.slice(0, 8).map(shortened)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, it]) => [key, shortened(it)]))
}

/** Whether a client sends the request again. A stop or a lack of state is final for a node, but a client has other servers. */
export const isRetryableForClient = (error: RaftError): boolean =>
  error.retryable || error.code === 'stopped' || error.code === 'no-state'

/** The messages of these errors can quote the commands and the data of other clients. */
const SERVER_FAULTS = [
  'diverged',
  'entry-failed',
  'impure-reducer',
  'invariant',
  'machine-failed',
  'replay-differs',
  'replay-failed',
]

const isAboutServer = ({ code, cause }: RaftError): boolean =>
  code === 'stopped' ? cause !== undefined : SERVER_FAULTS.includes(code)

function describeError(error: unknown): WireError {
  if (!isRaftError(error)) return ['error', messageOf(error), false, false]
  const { code, outcome } = error
  // A client takes `no-space` for a full disk, and repeats the command.
  if (code === 'no-space' && !error.retryable)
    return ['over-limit', error.message, false, false, code]
  const message = isAboutServer(error)
    ? `the server has failed (${code}): see its log`
    : error.message
  return [code, message, outcome === 'unknown', isRetryableForClient(error), ...detailsOf(error)]
}

/** Goes by the code and not by the class, because the node may come from another copy of this package. */
function detailsOf(error: RaftError): readonly unknown[] {
  const { leader, index, cause, size, limit, firstIndex, session, reason, path, type, issues } =
    error as RaftError & Readonly<Record<string, unknown>>
  switch (error.code) {
    case 'not-leader':
      return [leader ?? null]
    case 'command-failed':
      return [index, messageOf(cause)]
    case 'invalid-command':
      return [type, issues]
    case 'command-too-large':
      return [size, limit]
    case 'compacted':
      return [index, firstIndex]
    case 'session-expired':
      return [session, 'wasApplied' in error && error.wasApplied === true, error.outcome === 'none']
    case 'rejected':
      return [reason, 'hasCheckFailed' in error && error.hasCheckFailed === true]
    case 'not-replicable':
      return [path, reason]
    case 'result-lost':
      return [index, reason]
    default:
      return []
  }
}

/** The error that was sent, or `undefined` if the bytes are malformed. */
export function decodeError(bytes: Uint8Array, codec: Codec<unknown>): RaftError | undefined {
  let found: unknown
  try {
    found = codec.decode(bytes)
  } catch {
    return undefined
  }
  if (!Array.isArray(found) || typeof found[0] !== 'string') return undefined
  const [code, message, isUnknown, isRetryable, ...details] = found as unknown as WireError
  return (
    createError(code, String(message), details) ??
    new ServerError(
      code,
      String(message),
      isUnknown === true ? 'unknown' : 'none',
      isRetryable === true,
    )
  )
}

function createError(
  code: string,
  message: string,
  details: readonly unknown[],
): RaftError | undefined {
  const [first, second, third] = details
  switch (code) {
    case 'not-leader':
      return new NotLeader(typeof first === 'string' ? first : undefined, message)
    case 'overloaded':
      return new Overloaded(message)
    case 'no-space':
      return new NoSpace()
    case 'over-limit':
      return first === 'no-space' ? new NoSpace(message) : undefined
    case 'command-failed':
      return new CommandFailed(Number(first), new Error(String(second)))
    case 'invalid-command':
      return new InvalidCommand(String(first), Array.isArray(second) ? second.map(toIssue) : [])
    case 'command-too-large':
      return new CommandTooLarge(Number(first), Number(second), message)
    case 'compacted':
      return new Compacted(Number(first), Number(second))
    case 'session-expired':
      return new SessionExpired(Number(first), third === true ? 'none' : 'unknown', second === true)
    case 'rejected':
      return new InvalidRequest(String(first), 'none', second === true)
    case 'not-replicable':
      return new NotReplicable(String(first), String(second))
    case 'result-lost':
      return new ResultLost(Number(first), String(second))
    default:
      return undefined
  }
}

function toIssue(sent: unknown): CommandIssue {
  const { path, message } = Object(sent) as Partial<CommandIssue>
  const isKey = (key: unknown) => typeof key === 'string' || typeof key === 'number'
  return {
    path: Array.isArray(path) ? (path as CommandIssue['path']).filter(isKey) : [],
    message: typeof message === 'string' ? message : '',
  }
}
