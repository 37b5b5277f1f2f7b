import { isVersionOfSeal } from '../additions/levels/levels.ts'
import type { Difference } from '../comparison/state/comparison.ts'
import { messageOf } from '../support/messageOf.ts'
import { isFull, mayBeFull } from './lackOf.ts'
import { RaftError, type Outcome } from './raftError.ts'
import type { Index, NodeId } from '../types.ts'

const FAILED_OR_FULL =
  'SQLite says this if a disk fails, and also if it was full for a moment. Check the disk and its free space'

/** Equal disks fill at the same entry, which is seldom to blame. */
function remedyFor(reason: string, entry: Index | undefined): string {
  const [first, condition] = isFull(reason)
    ? ['Free space on its disk', `Only if entry ${entry} alone fills every disk again`]
    : [
        mayBeFull(reason) ? FAILED_OR_FULL : 'Remove the cause',
        `If entry ${entry} stops every server`,
      ]
  const restart = `${first}, and start this server again`
  if (entry === undefined) return restart
  return `${restart}. ${condition}, start all with the option failEntries: [${entry}]`
}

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
    /** The entry that was running, if the machine has named it. */
    readonly entry?: Index,
  ) {
    const reason = messageOf(cause)
    super(`the state machine could not ${action}: ${reason}. ${remedyFor(reason, entry)}`, {
      cause,
    })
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
      isVersionOfSeal(version)
        ? `the cluster has the rules of a later rxraft at entry ${index}: upgrade rxraft on this server`
        : `the cluster has version ${version} of the state machine at entry ${index}, and this server knows versions up to ` +
            `${known}: start it with code that has version or migration ${version}`,
    )
  }
}

/** The option `failEntries` names this entry, so no server runs it. */
export class EntryFailed extends RaftError {
  readonly code = 'entry-failed'

  constructor(readonly index: Index) {
    super(`entry ${index} changed nothing, because the option failEntries names it`)
  }
}

/** This server's code has another migration than the one that the cluster ran. The node stops. */
export class MigrationChanged extends RaftError {
  readonly code = 'migration-changed'

  constructor(
    readonly version: number,
    /** The entry of the upgrade, if the database has yet to apply it. */
    readonly index?: Index,
    name = String(version),
  ) {
    super(
      `migration ${name} of this server's code is not the one that ` +
        `${index === undefined ? 'its database has had' : `entry ${index} names`}: undo the edit, and add a new migration. ` +
        'For other cases, see docs/reference/deploy-checks.md#a-server-stops-at-its-start',
    )
  }
}

/** The options `since` and `upgrades` of `combine` contradict the versions that the parts have had. The node stops. */
export class PartRenumbered extends RaftError {
  readonly code = 'part-renumbered'

  constructor(
    problem: string,
    /** The entries that have stored those versions. */
    readonly entries: readonly Index[],
  ) {
    super(
      `this release contradicts the versions stored by entry ${entries.join(' and ')}: ${problem}`,
    )
  }
}

/** An upgrade has failed, in a trial or on every server. The version stays as it was. */
export class UpgradeRefused extends RaftError {
  readonly code = 'upgrade-refused'

  constructor(
    readonly version: number,
    cause: unknown,
  ) {
    super(`the upgrade to version ${version} failed, and changed nothing: ${messageOf(cause)}`, {
      cause,
    })
  }
}

/** The database of a durable machine lacks entries that the log has dropped, and no other server has one. The node stops. */
export class DatabaseBehind extends RaftError {
  readonly code = 'database-behind'

  constructor(
    /** The last entry in the database; 0 for a new one. */
    readonly index: Index,
    /** The first entry in the log. */
    readonly firstIndex: Index,
    /** Where this server has set its database aside. */
    discarded?: string,
  ) {
    const step =
      discarded === undefined
        ? 'check its path'
        : `this server has set its own aside as ${discarded}. If that file is intact, move it back`
    super(
      `the database ${index === 0 ? 'is empty' : `ends with entry ${index}`}, but the log begins with entry ` +
        `${firstIndex}, and no other server has a database to copy: ${step}. See docs/operate/troubleshooting.md#a-lost-or-damaged-database`,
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
    /** `undefined` for a function or a symbol. */
    className?: string,
  ) {
    const loss =
      className === undefined
        ? 'a function or a symbol, which'
        : `an object of the class ${className}, whose methods`
    super(
      `${path} is ${loss} a snapshot loses. This server takes no snapshot, ` +
        'so its log grows: give the machine `snapshot` and `restore`, or keep plain data in the state',
    )
  }
}

/** Not all voters have the code of a version, so the node did not propose the upgrade. */
export class UpgradeBlocked extends RaftError {
  readonly code = 'upgrade-blocked'
  override readonly retryable = true

  constructor(
    readonly version: number,
    /** The voters that have older code, or did not answer. */
    readonly lacking: readonly NodeId[],
    known: Readonly<Record<NodeId, number>>,
  ) {
    const reasons = lacking.map((id) =>
      Object.hasOwn(known, id)
        ? `${id} has ${known[id]! < version ? '' : 'other migrations up to '}version ${known[id]}`
        : `${id} does not answer`,
    )
    super(
      `the upgrade to version ${version} changed nothing, because ${reasons.join('; ')}. ` +
        'Start every voter with the new code, and try again',
    )
  }
}

/**
 * The same commands led to another state on this server than on others. It refuses its callers, and keeps its data and
 * its vote.
 */
export class Diverged extends RaftError {
  readonly code = 'diverged'

  constructor(
    /** The first entry that is known to differ. */
    readonly index: Index,
    /** What this server has there: an outcome, a digest or a fingerprint. */
    readonly own: string,
    /** What the other side has. */
    readonly expected: string,
    readonly leader: NodeId | undefined,
    /** `undefined` in a loop on `rxraft/core`, which compares with the leader alone, and stops. */
    readonly difference?: Difference,
    override readonly outcome: Outcome = 'unknown',
  ) {
    super(
      difference === undefined
        ? `after the entry at index ${index} the state here has the fingerprint ${own}, and that of the leader ` +
            `${leader ?? ''} ${expected}: apply is not deterministic, or memory has failed. The disk is kept: ` +
            'remove this server from the members, and let it join under a new id with an empty disk'
        : `${describe(difference)}${difference.isOutvoted ? '' : ', and no side has a majority'}. ` +
            (difference.where === undefined ? '' : CAUSES) +
            'This server refuses reads and commands. Give all servers the same deterministic code, choose one ' +
            'whose state is right, and call node.promises.repair({ from: its id }) on those that differ from it',
    )
  }
}

const CAUSES =
  'The usual causes are a handler that was edited without a version, a handler or an `initial` that reads the clock, random numbers or an outside variable, and a date or bytes that were changed in place. '

function describe({ kind, index, own, other, peers, where, after = 0 }: Difference): string {
  const there = peers.join(', ')
  switch (kind) {
    case 'outcome':
      return `the command at index ${index} ${own} here, but ${other} on ${there}`
    case 'digest':
      return `up to index ${index}, other commands failed here than on ${there}`
    case 'changes':
      return `up to index ${index}, commands changed other data here than on ${there}`
    case 'migration':
      return `the database has had migration ${own} here, but ${other} on ${there}`
    case 'fingerprint':
      if (where !== undefined)
        return `${where} differs from that on ${there}, since one of the entries ${after + 1} to ${index}`
      return `after index ${index} the state has the fingerprint ${own} here, but ${other} on ${there}`
  }
}

/** What a schema has found in one field of a command. */
export interface CommandIssue {
  /** The keys that lead to the field, such as `['items', 0, 'cents']`. */
  readonly path: readonly (string | number)[]
  readonly message: string
}

/** The `schema` of a command refuses its fields, so the command has not entered the log. */
export class InvalidCommand extends RaftError {
  readonly code = 'invalid-command'

  constructor(
    /** The `type` of the command. */
    readonly type: string,
    readonly issues: readonly CommandIssue[],
  ) {
    const shown = issues
      .slice(0, 3)
      .map(({ path, message }) => (path.length > 0 ? `${path.join('.')}: ${message}` : message))
    const more = issues.length > shown.length ? '; and more' : ''
    super(`the command ${JSON.stringify(type)} is invalid: ${shown.join('; ')}${more}`)
  }
}
