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

/** A replay has given another state than the server had at its last orderly stop. With `strict`, the node stops. */
export class ReplayDiffers extends RaftError {
  readonly code = 'replay-differs'

  constructor(
    /** The last entry before that stop, and the value for the option `acceptLossUpTo`. */
    readonly index: Index,
    directory?: string,
  ) {
    super(
      `the replay up to entry ${index} gives another state than this server had at its stop: this code treats old ` +
        `commands differently, or keeps the same data in another shape. ${waysOn(index, directory)}`,
    )
  }
}

const waysOn = (lastIndex: Index, directory = "this server's storage"): string =>
  'Start the old code again, or keep the old handler and give the change the next version. If you have wrapped the ' +
  `machine in combine(), name it in the option \`main\`. In development, delete ${directory}, with the machine's ` +
  `database if it has one. To accept the loss, start all servers with the option acceptLossUpTo: ${lastIndex}`
