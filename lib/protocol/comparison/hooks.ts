/** All calls in which Raft gives the turn to the comparison of states. `holds.ts` has what Raft asks it. */
import { asksBeforeBootstrap } from '../additions/levels/seal.ts'
import type { Note } from '../additions/notes/notes.ts'
import type { Event, LoadedEvent } from '../events.ts'
import type { Vote } from '../messages.ts'
import { update, type Turn } from '../turn.ts'
import type { NodeId } from '../types.ts'
import { continueAudit, handleAudit } from './audit.ts'
import { loadBookmark } from './bookmark.ts'
import { exchangeLists, handleList } from './commandLists.ts'
import {
  addHash,
  compareIfDue,
  forgetFindings,
  handleReport,
  report,
  requestReports,
  wantSeal,
} from './compare.ts'
import { wantDigest } from './digests.ts'
import { addDigest } from './fingerprints.ts'
import { keepEvidence, loadEvidence } from './evidence.ts'
import { copyFailures } from './heldResults.ts'
import { answerLost, findSource, loseState } from './lostState.ts'
import { updatePeer } from './peers.ts'
import {
  cancelRepair,
  continueRepair,
  readForRepair,
  startRepair,
  writeForRepair,
} from './repair.ts'
import { addDoubts, checkReplay } from './replay.ts'
import { addCheck, awaitCheck, checkStart, missSum } from './startCheck.ts'
import { transferIfUnready } from './unreadyLeader.ts'

export { askBeforeBootstrap, askForVersions } from './compare.ts'
export { handleFingerprint, sendFingerprint } from './fingerprints.ts'
export { handleApplied, releaseResults, setOutcomes } from './heldResults.ts'
export { sendForRepair } from './repair.ts'

export const afterRestart = (turn: Turn, event: LoadedEvent): Turn =>
  awaitCheck(loadBookmark(loadEvidence(turn, event), event), event)

/** Comes first at the end of a turn, because a leader's own proposals wait for these checks. */
export const beforeRules = (turn: Turn): Turn =>
  continueAudit(checkStart(checkReplay(continueRepair(findSource(turn)))))

export const afterRules = (turn: Turn): Turn =>
  keepEvidence(exchangeLists(transferIfUnready(compareIfDue(turn))))

/** The state machine has restored a whole snapshot. */
export const afterRestore = (
  turn: Turn,
  { index, isKept, fingerprints }: Extract<Event, { type: 'pieceRestored' }>,
): Turn =>
  update(isKept === true ? turn : forgetFindings(turn, index), {
    ...(fingerprints && {
      fingerprints: { ...turn.state.fingerprints, taken: fingerprints, toCompare: undefined },
    }),
    comparison: { inherited: Math.max(turn.state.comparison.inherited, index) },
  })

export const afterLostSnapshot = (turn: Turn): Turn =>
  update(turn, { comparison: { readers: new Map() } })

/** Records a voter of the first election. So `seal.ts` can tell a member that votes but names no level from an absent one. */
export function noteVoter(turn: Turn, from: NodeId, vote: Vote): Turn {
  const isNoted = vote.granted && from !== turn.state.config.id && asksBeforeBootstrap(turn.state)
  return isNoted ? updatePeer(turn, from, {}) : turn
}

type OwnEvent =
  | 'reportsWanted'
  | 'sealWanted'
  | 'repairWanted'
  | 'repairCancelled'
  | 'doubted'
  | 'digested'
  | 'failuresStored'
  | 'bookmarked'
  | 'stateLost'
  | 'changesHashed'
  | 'sumMissed'
  | 'hashed'
  | 'scanning'
  | 'scanned'
  | 'dayBegun'
  | 'damageFound'
  | 'checking'
  | 'checked'

export function handle(turn: Turn, event: Extract<Event, { type: OwnEvent }>): Turn {
  switch (event.type) {
    case 'reportsWanted':
      return requestReports(turn, event.ticket)
    case 'sealWanted':
      return wantSeal(turn, event.level ?? 1)
    case 'repairWanted':
      return startRepair(turn, event.from, event.known)
    case 'repairCancelled':
      return cancelRepair(turn)
    case 'doubted':
      return addDoubts(turn, event)
    case 'digested':
      return addDigest(turn, event)
    case 'failuresStored':
      return copyFailures(turn, event.failed)
    case 'bookmarked':
      return update(turn, { comparison: { bookmark: event.text } })
    case 'stateLost':
      return loseState(turn, event)
    case 'changesHashed':
      return update(turn, { comparison: { changes: event.changes } })
    case 'sumMissed':
      return missSum(turn)
    case 'hashed':
      return addHash(turn, event.hash)
    case 'scanning':
    case 'scanned':
    case 'dayBegun':
    case 'damageFound':
      return handleAudit(turn, event)
    case 'checking':
    case 'checked':
      return addCheck(turn, event)
  }
}

type OwnNote = 'question' | 'report' | 'digest' | 'commands' | 'lost' | 'whole' | 'fetch' | 'chunk'

export function receiveNote(
  turn: Turn,
  from: NodeId,
  note: Extract<Note, { type: OwnNote }>,
): Turn {
  switch (note.type) {
    case 'question':
      return report(turn, from, note)
    case 'report':
      return handleReport(turn, from, note)
    case 'digest':
      return wantDigest(turn, note.index)
    case 'commands':
      return handleList(turn, from, note)
    case 'lost':
      return answerLost(turn, from)
    case 'whole':
      return updatePeer(turn, from, { isLost: false })
    case 'fetch':
      return turn.state.comparison.repair?.loss ? turn : readForRepair(turn, from, note)
    case 'chunk':
      return writeForRepair(turn, from, note)
  }
}
