import { RaftError } from '../protocol/errors.ts'

/** The codec cannot encode a value so that it arrives equal. `path` is its place in the command. Nothing was sent. */
export class NotReplicable extends RaftError {
  readonly code = 'not-replicable'

  constructor(
    readonly path: string,
    readonly reason: string,
  ) {
    super(`${path}: ${reason}`)
  }
}

/**
 * The codec of this program cannot decode an entry. It counts as a failed command, with the same text on every server.
 * `cause` is the error of the codec.
 */
export class Undecodable extends RaftError {
  readonly code = 'undecodable'

  constructor(cause: unknown) {
    super('the codec cannot decode the command', { cause })
  }
}
