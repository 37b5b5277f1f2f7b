import { isPacked, lastIndexOf, slice, type Batch } from '../../lib/protocol/batch.ts'
import { InvariantError } from '../../lib/protocol/errors.ts'
import type { Save } from '../../lib/protocol/storage.ts'
import type {
  Ballot,
  Index,
  NodeId,
  Position,
  SavedIdentity,
  Term,
} from '../../lib/protocol/types.ts'
import { covers } from './chunks.ts'

/** What a log contains, as far as it limits the next save. {@link applySave} updates it. */
export interface LogState {
  term: Term
  vote: NodeId | undefined
  lastIndex: Index
  /** The first entry of each term, in order. */
  readonly termStarts: { readonly index: Index; readonly term: Term }[]
  /** The identity that was saved last. */
  identity: SavedIdentity | undefined
  /** The last entry that the newest durable snapshot covers. */
  snapshot: Position | undefined
}

/** The state of a storage that has saved nothing. */
export const emptyLogState = (): LogState => ({
  term: 0,
  vote: undefined,
  lastIndex: 0,
  termStarts: [],
  identity: undefined,
  snapshot: undefined,
})

/**
 * Updates `state` with a save. Throws `InvariantError` if the save contradicts it, with the parts before the
 * contradiction applied. So a storage never writes what it would refuse to read.
 */
export function applySave(state: LogState, save: Omit<Save, 'type' | 'sequence'>): void {
  checkBallot(state, save)
  if (save.identity !== undefined) {
    checkIdentity(state.identity, save.identity)
    state.identity = save.identity
  }
  state.term = save.term
  state.vote = save.vote
  if (save.reset !== undefined) resetLog(state, save.reset)
  for (const batch of save.batches) advanceBatch(state, batch)
}

function checkBallot(before: Ballot, after: Ballot): void {
  if (after.term < before.term) {
    throw new InvariantError(`term ${after.term} is lower than the saved term ${before.term}`)
  }
  if (after.term === before.term && before.vote !== undefined && after.vote !== before.vote) {
    const votes = `from ${before.vote} to ${after.vote ?? 'nobody'}`
    throw new InvariantError(`the vote in term ${before.term} changed ${votes}`)
  }
}

/** A disk belongs to one server, and a confirmed identity never changes. */
function checkIdentity(before: SavedIdentity | undefined, after: SavedIdentity): void {
  if (before === undefined) return
  if (after.server !== before.server) {
    throw new InvariantError(`the disk belongs to server ${before.server}, not to ${after.server}`)
  }
  if (before.isConfirmed && (after.id !== before.id || !after.isConfirmed)) {
    throw new InvariantError(`the identity ${before.id} is confirmed and cannot change`)
  }
}

/** Empties the log, which continues after `position`. */
function resetLog(state: LogState, position: Position): void {
  const { index, term } = position
  // A reset to index 0 loses nothing that a snapshot would have to cover: a new cluster's log holds no
  // command yet.
  const isCovered = index === 0 || (state.snapshot && covers(state.snapshot, position))
  if (isCovered !== true) {
    throw new InvariantError(`no snapshot covers the log through entry ${index}@${term}`)
  }
  if (term > state.term) {
    throw new InvariantError(
      `entry ${index}@${term} is of a later term than the saved one, ${state.term}`,
    )
  }
  state.lastIndex = index
  state.termStarts.splice(0, Infinity, ...(index === 0 ? [] : [{ index, term }]))
}

/** Throws `InvariantError` unless a snapshot covers all entries before `before`. */
export function checkCompaction({ snapshot }: LogState, before: Index): void {
  if (before <= (snapshot?.index ?? 0) + 1) return
  throw new InvariantError(`no snapshot covers all entries before ${before}`)
}

function advanceBatch(state: LogState, batch: Batch): void {
  const { index, term, count } = batch
  const { lastIndex, termStarts } = state
  if (index < 1 || count < 1 || index > lastIndex + 1) {
    const what = `${count} entries at index ${index} do not follow a log that ends at ${lastIndex}`
    throw new InvariantError(what)
  }
  if (term > state.term) {
    throw new InvariantError(
      `entries of term ${term} are of a later term than the saved one, ${state.term}`,
    )
  }
  while (termStarts.length > 0 && termStarts.at(-1)!.index >= index) termStarts.pop()
  const previous = termStarts.at(-1)?.term ?? 0
  if (term < previous) {
    throw new InvariantError(`an entry of term ${term} at index ${index} follows term ${previous}`)
  }
  if (term > previous) termStarts.push({ index, term })
  state.lastIndex = lastIndexOf(batch)
}

/** Throws `InvariantError` if an operator has changed the bytes so that a storage cannot find the entries in them. */
export function checkPacked({ index, kind, count, bytes }: Batch): void {
  if (isPacked(bytes, count, kind)) return
  throw new InvariantError(
    `the storage refuses the batch at index ${index}, because its bytes are not packed entries. ` +
      'An operator must convert each entry by itself, and keep empty ones: `pack(unpack(batch).map((entry) => entry.length > 0 ? convert(entry) : entry))`',
  )
}

/** Appends a batch, and first removes existing entries from its index on (§5.3). */
export function truncateAndAppend(batches: Batch[], batch: Batch): void {
  while (batches.length > 0 && batches.at(-1)!.index >= batch.index) batches.pop()
  const last = batches.at(-1)
  if (last !== undefined && lastIndexOf(last) >= batch.index) {
    checkPacked(last)
    batches[batches.length - 1] = slice(last, last.index, batch.index - 1)
  }
  batches.push(batch)
}

/** Removes the batches that lie entirely before an index. */
export function dropBefore(batches: Batch[], before: Index): void {
  const kept = batches.findIndex((batch) => lastIndexOf(batch) >= before)
  batches.splice(0, kept < 0 ? batches.length : kept)
}
