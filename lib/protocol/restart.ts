import { lastIndexOf, slicePlain, type Batch } from './batch.ts'
import { InvariantError, StorageError } from './errors.ts'
import type { LoadedEvent } from './events.ts'
import { loadIdentity } from './additions/cluster/identity.ts'
import { append, emptyLog, filterBatches, hasBatch, termAt, type Log } from './log.ts'
import { replaceAfter } from './configurations.ts'
import { initialMembersIn } from './entries/naming.ts'
import { patchState } from './state.ts'
import type { Loaded } from './storage.ts'
import { patchTurn, setTermAndVote, type Turn } from './turn.ts'
import type { Members, SnapshotMeta } from './types.ts'

/** Rebuilds the state from what the disk held at the start. The state machine then restores the snapshot. */
export function restart(turn: Turn, loaded: LoadedEvent): Turn {
  const { term, vote, batches, snapshot, isTorn = false, machineVersion, at } = loaded
  const lastTerm = batches.at(-1)?.term ?? 0
  if (lastTerm > term) {
    throw new InvariantError(`the log ends in term ${lastTerm}, but the saved term is ${term}`)
  }
  const log = loadLog(batches, snapshot)
  if (log.lastIndex === 0) checkNeverCommitted(loaded)
  const first =
    snapshot?.members ??
    initialMembersIn(batches) ??
    initialMembers(loaded, turn.state.config.members)
  const later = filterBatches(log, ({ kind }) => kind === 'members', first.index + 1)
  const hasWithheldEntries = hasBatch(log, ({ kind }) => kind === 'withheld')
  const { config } = turn.state
  const versioned =
    (machineVersion ?? loaded.machine) === undefined
      ? turn.state
      : { ...turn.state, config: { ...config, machineVersion, machine: loaded.machine } }
  const read = patchState(versioned, {
    log,
    configurations: replaceAfter([first], Infinity, later),
    lastContact: at,
    disk: { isLoaded: true, loadedAt: at, isTorn, hasWithheldEntries },
  })
  const identified = loadIdentity(patchTurn(turn, { state: { ...read, term, vote } }), loaded)
  if (snapshot === undefined) return identified
  const state = patchState(identified.state, {
    commitIndex: snapshot.index,
    snapshots: { latest: snapshot, restoring: { meta: snapshot, end: 0, isBusy: false } },
  })
  // After a crash the disk may still have the log that the snapshot replaces. So the reset is repeated.
  const reset = log.length === 0 ? log.base : undefined
  const restarted = patchTurn(identified, { state, reset })
  // Its saved term may be older than the snapshot, too. In the snapshot's term it has not voted.
  return snapshot.term > term ? setTermAndVote(restarted, snapshot.term, undefined) : restarted
}

/** A server that has begun a cluster alone confirms its identity only when its own disk has entry 1. */
function checkNeverCommitted({ identity, directory = 'its storage' }: LoadedEvent): void {
  if (identity?.isConfirmed !== true || identity.initialMembers.voters.join() !== identity.server)
    return
  throw new StorageError(
    `${identity.server} has committed entries, but the log in ${directory} is empty: its files were emptied or overwritten. ` +
      'Restore a backup, or start this server with another id and an empty directory',
  )
}

/** The option `members` counts only until the cluster has an identity. */
const initialMembers = ({ identity }: Loaded, option: Members): Members =>
  identity?.isConfirmed === true ? identity.initialMembers : option

/** The log after the snapshot, with the tail before it. Empty if the log on disk lacks the snapshot's last entry (§7). */
function loadLog(batches: readonly Batch[], snapshot: SnapshotMeta | undefined): Log {
  const [first, ...rest] = batches
  if (snapshot === undefined || first === undefined) return append(emptyLog(snapshot), batches)
  // Earlier releases could delete the snapshot's last entry from a log that a leader had replaced.
  if (first.index === snapshot.index + 1)
    return append(emptyLog(snapshot), first.term < snapshot.term ? [] : batches)
  if (first.index === 1) return appendIfMatching(emptyLog(), batches, snapshot)
  // The term of the entry before the first one is unknown, so the first entry becomes the base.
  const tail =
    first.count === 1 ? rest : [slicePlain(first, first.index + 1, lastIndexOf(first)), ...rest]
  return appendIfMatching(emptyLog(first), tail, snapshot)
}

function appendIfMatching(base: Log, batches: readonly Batch[], snapshot: SnapshotMeta): Log {
  const log = append(base, batches)
  return termAt(log, snapshot.index) === snapshot.term ? log : emptyLog(snapshot)
}
