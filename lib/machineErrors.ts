import { messageOf } from './messageOf.ts'
import { RaftError } from './raftError.ts'
import type { Index } from './types.ts'

/** The database of a durable machine has failed, or an upgrade has. The node stops, and skips no entry. */
export class MachineFailed extends RaftError {
  readonly code = 'machine-failed'
  override readonly outcome = 'unknown'

  constructor(
    /** What the machine could not do, such as `apply entries 5 to 9`. */
    action: string,
    /** The first entry that may be missing in the state. */
    readonly index: Index,
    cause: unknown,
  ) {
    super(
      `the state machine could not ${action}: ${messageOf(cause)}. Remove the cause, and start this server again`,
      { cause },
    )
  }
}

/** The cluster uses a version of the state machine that this server's code does not know. The node stops. */
export class UnknownVersion extends RaftError {
  readonly code = 'unknown-version'

  constructor(
    readonly version: number,
    /** The highest version that this server knows. */
    readonly known: number,
    /** An entry at which `version` is in force. */
    readonly index: Index,
  ) {
    super(
      `the cluster has version ${version} of the state machine at entry ${index}, and this server knows versions up to ` +
        `${known}: start it with code that has version or migration ${version}`,
    )
  }
}

/** A trial of an upgrade has failed, so the node did not propose it. */
export class UpgradeRefused extends RaftError {
  readonly code = 'upgrade-refused'

  constructor(
    readonly version: number,
    cause: unknown,
  ) {
    super(
      `a trial of the upgrade to version ${version} failed, and changed nothing: ${messageOf(cause)}`,
      { cause },
    )
  }
}

/** The database of a durable machine lacks entries that the log has dropped. The node stops. */
export class DatabaseBehind extends RaftError {
  readonly code = 'database-behind'

  constructor(
    /** The last entry in the database; 0 for a new one. */
    readonly index: Index,
    /** The first entry in the log. */
    readonly firstIndex: Index,
  ) {
    super(
      `the database ${index === 0 ? 'is empty' : `ends with entry ${index}`}, but the log begins with entry ` +
        `${firstIndex}: check its path, or copy the database of another server here while that one is stopped, ` +
        'or replace this server',
    )
  }
}

/** The state machine's database and the log do not belong together. The node stops. */
export class WrongDatabase extends RaftError {
  readonly code = 'wrong-database'
}

/** A snapshot could not bring the state back, so the node takes none and keeps its log. */
export class UnrestorableState extends RaftError {
  readonly code = 'unrestorable-state'

  constructor(
    /** Where the object is, such as `state.carts[0]`. */
    readonly path: string,
    className: string,
  ) {
    super(
      `${path} is an object of the class ${className}, whose methods a snapshot loses. This server takes no snapshot, ` +
        'so its log grows: give the machine `snapshot` and `restore`, or keep plain data in the state',
    )
  }
}
