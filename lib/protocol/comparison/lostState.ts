import type { StateLostEvent } from '../events.ts'
import { isStateless } from '../additions/cluster/witnesses.ts'
import { isDiskBusy } from '../snapshots/take.ts'
import { leaderOf, type State } from '../state.ts'
import { peerOf, updatePeer } from './peers.ts'
import { transferToAny } from '../leadership/transfer.ts'
import { update, type Turn } from '../turn.ts'
import type { NodeId } from '../types.ts'
import { fullMembers } from '../members.ts'
import { sendNote } from '../additions/notes/notes.ts'
import { ASK_MS, type Repair } from './state/comparison.ts'
import { beginPoll, isDue, waited } from './poll.ts'

/**
 * A server whose log cannot bring its database up to date repairs itself (`repair.ts`), from the leader or else from any
 * member. Its log is whole, so it votes and acknowledges meanwhile.
 */

/** A source that sends no chunk for so long loses its turn. Within a transfer it gets longer, to freeze its database. */
const [FIRST_CHUNK_MS, NEXT_CHUNK_MS] = [3_000, 15_000]

export const otherFullMembers = ({ members, config }: State): readonly NodeId[] =>
  fullMembers(members).filter((id) => id !== config.id)

export function loseState(turn: Turn, { snapshot, error, canRebuild }: StateLostEvent): Turn {
  const { snapshots, commitIndex, config } = turn.state
  if (isStateless(turn.state)) throw error
  // Another snapshot is on its way into the machine.
  if (snapshots.restoring?.meta.index !== snapshot) return turn
  const [loss, interrupted] = [{ error, canRebuild }, snapshots.restoring?.meta]
  const repair = { from: config.id, after: commitIndex, index: 0, loss, interrupted }
  return setRepair(update(turn, { snapshots: { restoring: undefined } }), repair)
}

/** The source gets a request at once, and its time begins anew. */
export const setRepair = (turn: Turn, repair: Repair | undefined): Turn =>
  update(beginPoll(turn, 'repair'), { comparison: { repair } })

const dropChunks = (turn: Turn): Turn =>
  turn.state.snapshots.receiving?.term === 0
    ? update(turn, { snapshots: { receiving: undefined } })
    : turn

/** Runs at the end of every turn. Throws the error of the loss if no member has a state, and the log cannot build one. */
export function findSource(turn: Turn): Turn {
  const { state } = turn
  const { repair } = state.comparison
  if (repair?.loss === undefined || !isDue(turn, 'repair', ASK_MS)) return turn
  const isInstalling = state.snapshots.restoring !== undefined || state.applyingIndex > repair.after
  if (isInstalling || isDiskBusy(state)) return turn
  const { loss, interrupted } = repair
  const others = otherFullMembers(state)
  const sources = others.filter((id) => peerOf(state, id).isLost !== true)
  const hasChunks = repair.index > 0
  const isSilent = waited(turn, 'repair') >= (hasChunks ? NEXT_CHUNK_MS : FIRST_CHUNK_MS)
  // It stays for a moment, so that the others learn of its loss and stop too.
  if (sources.length === 0 && (isSilent || others.length === 0)) {
    if (loss.canRebuild !== true) throw loss.error
    const restoring = interrupted && { meta: interrupted, end: 0, isBusy: false }
    return endRepair(update(turn, { snapshots: { restoring } }), repair)
  }
  const from = nextSource(state, repair.from, sources, isSilent)
  if (hasChunks && from === repair.from) return turn
  const announced = others.reduce((next, id) => sendNote(next, id, { type: 'lost' }), turn)
  const handed = transferToAny(announced, sources)
  return from === repair.from
    ? handed
    : setRepair(dropChunks(handed), { ...repair, from, index: 0 })
}

/** Drops a snapshot that the repair has begun to fetch. The others learn that a lost state is back. */
export function endRepair(turn: Turn, { loss }: Repair): Turn {
  const ended = setRepair(dropChunks(turn), undefined)
  const peers = loss ? otherFullMembers(turn.state) : []
  return peers.reduce((next, id) => sendNote(next, id, { type: 'whole' }), ended)
}

/** This server's own id stands for no source. */
function nextSource(state: State, from: NodeId, sources: NodeId[], isSilent: boolean): NodeId {
  const rank = sources.indexOf(from)
  if (rank >= 0) return isSilent ? sources[(rank + 1) % sources.length]! : from
  const leader = leaderOf(state)
  if (leader === undefined || sources.length === 0) return state.config.id
  return sources.includes(leader) ? leader : sources[0]!
}

/** A peer has lost its state. A server that has one says so. */
export function answerLost(turn: Turn, from: NodeId): Turn {
  const known = updatePeer(turn, from, { isLost: true })
  return turn.state.comparison.repair?.loss ? known : sendNote(known, from, { type: 'whole' })
}
