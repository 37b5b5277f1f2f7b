import { describeThrown } from '../support/withoutValues.ts'
import type { Index, NodeId } from '../types.ts'
import { RaftError } from './raftError.ts'

interface Failure {
  readonly index: Index
  readonly type: string | undefined
  readonly cause: unknown
  readonly peer: NodeId | undefined
}

/** A command that has succeeded before fails in the replay of this code. The node stops, and its data stays as it was. */
export class ReplayFailed extends RaftError {
  readonly code = 'replay-failed'
  /** The entry of the command. */
  readonly index: Index
  /** The `type` of the command, if it has one. */
  readonly type: string | undefined
  /** The server on which it has succeeded; `undefined` for this one. */
  readonly peer: NodeId | undefined

  constructor(
    { index, type, cause, peer }: Failure,
    /** The value for the option `acceptLossUpTo`. */
    readonly lastIndex: Index,
    directory?: string,
  ) {
    const command = type === undefined ? 'command' : `command ${JSON.stringify(type)}`
    super(
      `the ${command} at entry ${index} succeeded ${peer === undefined ? 'before' : `on ${peer}`}, but this code ` +
        `fails to replay it: it throws ${describeThrown(cause)}. ${stops(directory)}. ` +
        `Start it again with the code that ran this command. ${otherCases(lastIndex)}`,
      { cause },
    )
    this.index = index
    this.type = type
    this.peer = peer
  }
}

/** Why the state of a starting server differs: each reason with its cause, and its one next step. */
const REASONS = {
  handler: ['old commands have had other effects'],
  initial: [
    'this code has another `initial`',
    'Put the earlier value back into `initial`, as a constant',
  ],
  dropped: [
    'a handler has dropped this field of `initial`',
    'Let each handler keep the other fields, as in `{ ...state, seats }`',
  ],
  database: [
    'old commands have had other effects',
    'Start the earlier code again. If that stops too, move the database away, so that the server builds a new one. If no code builds the same data, put a database back, or restore a backup',
  ],
  command: ['the log has it, and this code lacks it', 'Put its handler back'],
  pieces: ['they need `restore`, which this code lacks', 'Put `snapshot` and `restore` back'],
} satisfies Record<string, [cause: string, step?: string]>

export type Reason = keyof typeof REASONS

/** How the state of a starting server differs. */
interface Finding {
  /** Such as `state.seats`. */
  readonly where?: string
  readonly reason?: Reason
  /** The voters that have another state. Default: the server itself had one before. */
  readonly peers?: readonly NodeId[]
  /** The server only warns. */
  readonly goesOn?: boolean
  /** A migration ends a transaction, so a database may have kept some of the other effects. */
  readonly hasDatabase?: boolean
}

/**
 * A start has given another state than most voters have, or than the server had before. The node stops, and its data stays
 * as it was.
 */
export class ReplayDiffers extends RaftError {
  readonly code = 'replay-differs'
  /** The voters that have another state. Empty if the server has compared with its own past. */
  readonly peers: readonly NodeId[]

  constructor(
    /** The last entry of the replay, and the value for the option `acceptLossUpTo`. */
    readonly index: Index,
    directory?: string,
    { where, reason = 'handler', peers = [], goesOn = false, hasDatabase }: Finding = {},
  ) {
    const place = where === undefined ? '' : `, in ${where}`
    const others = peers.length === 0 ? 'this server had before' : `on ${peers.join(', ')}`
    const [cause, step = wayBack(peers, goesOn, hasDatabase)] = REASONS[reason]
    const end = stops(directory, hasDatabase ? 'keeps its log' : undefined)
    super(
      `the replay up to entry ${index} gives another state than ${others}${place}: ${cause}. ` +
        `${goesOn ? 'This server goes on' : end}. ${step}. ${otherCases(index)}`,
    )
    this.peers = peers
  }
}

/** Servers that have all got the same release would outvote the first one that goes back. */
function wayBack(peers: readonly NodeId[], goesOn: boolean, hasDatabase = false): string {
  if (peers.length === 0)
    return goesOn
      ? 'If that is not intended, start the earlier code again'
      : 'Start the earlier code again. A lone replica keeps its data through an edit if it has stopped gracefully, as with handleSignals: true'
  if (goesOn) return 'Call node.promises.verify() to see which servers differ'
  const undo = `Undo the change of the code: on this server if it has just got one, and otherwise on ${peers.join(', ')} together`
  return hasDatabase ? `${undo}. If it still stops then, move its database away` : undo
}

/** This code cannot restore a snapshot that other code has taken. The node stops, and its data stays as it was. */
export class SnapshotUnreadable extends RaftError {
  readonly code = 'snapshot-unreadable'

  constructor(
    /** The last entry in the snapshot. */
    readonly index: Index,
    reason: string,
  ) {
    super(
      `this code cannot restore the snapshot of entry ${index}: ${reason}. This server stops, and has changed nothing. ` +
        `Start the code that took the snapshot again. For other cases, see ${PAGE}`,
    )
  }
}

const PAGE = 'docs/reference/deploy-checks.md#a-server-stops-at-its-start'

const stops = (directory: string | undefined, promise = 'has changed nothing'): string =>
  `This server stops, and ${promise}${directory === undefined ? '' : ` in ${directory}`}`

const otherCases = (lastIndex: Index): string =>
  `For other cases, see ${PAGE}, which also explains acceptLossUpTo: ${lastIndex}`
