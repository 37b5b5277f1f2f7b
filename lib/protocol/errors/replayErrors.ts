import { messageOf } from '../support/messageOf.ts'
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
        `fails to replay it: ${messageOf(cause)}. This server stops, and has changed nothing. ${waysOn(lastIndex, directory)}`,
      { cause },
    )
    this.index = index
    this.type = type
    this.peer = peer
  }
}

/** How the state of a starting server differs. */
interface Finding {
  /** Such as `state.seats`. */
  readonly where?: string
  /** The voters that have another state. Default: the server itself had one at its stop. */
  readonly peers?: readonly NodeId[]
  /** The server goes on, because they are too few. */
  readonly goesOn?: boolean
}

/**
 * A start has given another state than most voters have: the node stops, and its data stays as it was. For another
 * state than the server had at its last orderly stop, it stops only with `strict`.
 */
export class ReplayDiffers extends RaftError {
  readonly code = 'replay-differs'
  /** The voters that have another state. Empty if the server has compared with its own stop. */
  readonly peers: readonly NodeId[]

  constructor(
    /** The last entry of the replay, and the value for the option `acceptLossUpTo`. */
    readonly index: Index,
    directory?: string,
    { where, peers = [], goesOn = false }: Finding = {},
  ) {
    const place = where === undefined ? '' : `, in ${where}`
    const lastResort = peers.length === 0 || goesOn ? '' : `. ${LAST_RESORT}`
    const finding =
      peers.length === 0
        ? `this server had at its stop${place}: this code treats old commands differently, or keeps the same data in another shape`
        : `on ${peers.join(', ')}${place}: this code treats old commands differently or has another \`initial\` or hook, or a handler is not deterministic. ` +
          (goesOn ? GOES_ON : STOPS)
    super(
      `the replay up to entry ${index} gives another state than ${finding}. ${waysOn(index, directory)}${lastResort}`,
    )
    this.peers = peers
  }
}

const GOES_ON =
  'This server goes on, because the voters do not settle who is right: call node.promises.verify()'
const STOPS = 'This server stops, and the data of the cluster stays as it was'
const LAST_RESORT =
  'If the old code stops too, accept the loss on this server alone, and call node.promises.repair() on it'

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
        'Start the code that took the snapshot again. To change the state or its hooks, use defineUpgrade',
    )
  }
}

const waysOn = (lastIndex: Index, directory = "this server's storage"): string =>
  'Start the old code again, or keep the old handler and give the change the next version. If you have wrapped the ' +
  `machine in combine(), name it in the option \`main\`. In development, delete ${directory}, with the machine's ` +
  `database if it has one. To accept the loss, start all servers with the option acceptLossUpTo: ${lastIndex}`
