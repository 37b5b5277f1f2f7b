import { fullMembers, fullVoters, hasVote } from '../members.ts'
import { isStateless } from '../witnesses.ts'
import { transferIfOutvoted } from '../leadership/transfer.ts'
import { update, updatePeer, type Turn } from '../turn.ts'
import type { Index, NodeId } from '../types.ts'
import { requestControl } from '../controls.ts'
import { changesUpTo } from '../state/changes.ts'
import { compareChanges, compareOutcomes } from './findings.ts'
import { compareFingerprints } from '../fingerprints.ts'
import { peerOf } from '../state.ts'
import { judge } from './judge.ts'
import { sendNote, type Question, type Report } from '../notes.ts'
import { outcomesAfter } from '../state/outcomes.ts'
import { asksBeforeBootstrap, sealOfPeer } from '../seal.ts'
import { LATEST_LEVEL } from '../levels.ts'
import { ASK_MS, NO_FINDING, type Peer, type StateHash, type Topic } from '../state/comparison.ts'
import { isUnchecked } from '../state/replay.ts'
import { isServing, noteOpinion } from './opinions.ts'
import { pastOf, shortened } from './bookmark.ts'

/** Servers ask each other what their state machines have done. docs/internals/comparison.md explains the rules. */

/** The pause between questions that serve only to learn versions. */
const VERSIONS_MS = 5_000

/** Servers that can call `verify` at the same time. */
const MAX_HASHES = 32

/** Runs at the end of every turn. Heartbeats make enough turns, so it needs no timer. */
export function compareIfDue(turn: Turn): Turn {
  const { comparison, config, catchUp } = turn.state
  // `verify` can find a difference before anything has alerted this server.
  const isUrgent =
    comparison.isAlert || comparison.difference !== undefined || comparison.changes !== undefined
  if (!isUrgent && config.machineVersion === undefined && !config.machine?.build) return turn
  if (turn.at - comparison.askedAt < (isUrgent ? ASK_MS : VERSIONS_MS)) return turn
  if (config.compares !== true || catchUp !== 'done' || isStateless(turn.state)) return turn
  // Peers take a question as a sign of a whole state.
  if (comparison.repair?.loss !== undefined) return turn
  const { members } = turn.state
  const asked = ask(turn, hasVote(members, config.id) ? fullMembers(members) : fullVoters(members))
  return transferIfOutvoted(judge(update(asked, { comparison: { askedAt: turn.at } })))
}

/** A caller wants new reports from all servers, and with a ticket a barrier. */
export const requestReports = (turn: Turn, ticket: number | undefined): Turn =>
  ask(
    ticket === undefined ? turn : requestControl(turn, { type: 'barrier', ticket }),
    fullMembers(turn.state.members),
  )

/** The first leader needs the levels of the members for entry 1. Their reports arrive before their votes. */
export const askBeforeBootstrap = (turn: Turn): Turn =>
  asksBeforeBootstrap(turn.state) ? requestReports(turn, undefined) : turn

export const wantSeal = (turn: Turn, level: number): Turn =>
  askForVersions(requestControl(turn, { type: 'seal', level }), level)

/** A leader asks the members that are not known to have a level. */
export function askForVersions(turn: Turn, level: number): Turn {
  const { state } = turn
  const isUnknown = (id: NodeId): boolean => sealOfPeer(state, id) < level
  return state.role.type === 'leader'
    ? ask(turn, fullMembers(state.members).filter(isUnknown))
    : turn
}

export const ask = (turn: Turn, ids: readonly NodeId[]): Turn =>
  ids.filter((id) => id !== turn.state.config.id).reduce(askPeer, turn)

function askPeer(turn: Turn, id: NodeId): Turn {
  const { config, comparison, appliedIndex, fingerprints } = turn.state
  return sendNote(turn, id, {
    type: 'question',
    askedAt: turn.at,
    version: config.machineVersion ?? 0,
    isAlert: comparison.isAlert,
    after: comparison.replay.doubts.length > 0 ? 0 : peerOf(turn.state, id).outcomes.agreed,
    applied: appliedIndex,
    // A restart can cost a database its latest fingerprint, which it then could not compare.
    fingerprinted: fingerprints.taken.at(-1)?.index,
    seal: LATEST_LEVEL,
    checked: comparison.replay.start?.own?.index,
  })
}

export function report(turn: Turn, to: NodeId, question: Question): Turn {
  const { config, comparison, appliedIndex, fingerprints } = turn.state
  const { taken } = fingerprints
  const { lastRun, past } = comparison.replay
  const alerted = update(turn, { comparison: { isAlert: comparison.isAlert || question.isAlert } })
  const { version, seal, fingerprinted = question.applied } = question
  return sendNote(updatePeer(alerted, to, { version, seal, isLost: false }), to, {
    type: 'report',
    askedAt: question.askedAt,
    version: config.machineVersion ?? 0,
    applied: appliedIndex,
    outcomes: outcomesAfter(comparison.outcomes, question.after),
    fingerprint: taken.findLast(({ index }) => index <= fingerprinted) ?? taken[0],
    hashes: comparison.hashes,
    changes: comparison.changes && changesUpTo(comparison.changes, question.applied),
    machine: config.machine && { ...config.machine, commands: undefined },
    takesUpgrades: true,
    seal: LATEST_LEVEL,
    replay: isUnchecked(comparison.replay) ? { lastRun, past: past && shortened(past) } : undefined,
    isServing: isServing(turn.state, question.checked),
    manifest: comparison.manifests.find(({ index }) => index === question.checked),
    repairedAt: Math.max(comparison.repairedAt, comparison.repairedBefore) || undefined,
  })
}

export function handleReport(before: Turn, from: NodeId, report: Report): Turn {
  const { state, at } = before
  const { askedAt, version, hashes, machine, seal } = report
  const peer = peerOf(state, from)
  // Reports can overtake each other, or answer an earlier incarnation.
  if (askedAt < Math.max(peer.askedAt, state.disk.loadedAt) || askedAt > at) return before
  const isServing = report.isServing ?? (report.replay === undefined && report.applied > 0)
  const turn = updatePeer(before, from, { version, machine, seal, hashes, isServing })
  const found = compareWith(turn, from, report)
  if (isUnchecked(state.comparison.replay))
    return noteOpinion(noteWord(turn, from, report), from, report, found)
  const judged = judge(updatePeer(turn, from, { askedAt, ...found }))
  return found.outcomes.agreed < peer.outcomes.agreed ? askPeer(judged, from) : judged
}

function compareWith({ state, at }: Turn, from: NodeId, report: Report): Pick<Peer, Topic> {
  const { fingerprint } = report
  const peer = peerOf(state, from)
  const last = Math.min(state.appliedIndex, report.applied)
  const outcomes = compareOutcomes(
    peer.outcomes,
    [state.comparison.outcomes, report.outcomes],
    last,
    at,
  )
  const { agreed, conflict } = peer.fingerprints
  const known = conflict && isReplaced(report, conflict.index) ? { agreed } : peer.fingerprints
  const fingerprints =
    fingerprint === undefined
      ? known
      : compareFingerprints(
          { ...peer, fingerprints: known },
          state.fingerprints.taken,
          fingerprint,
          at,
        )
  const own = state.comparison.changes
  const changes =
    own && report.changes
      ? compareChanges(peer.changes, [own, report.changes], last, at)
      : peer.changes
  return { outcomes, fingerprints, changes }
}

/** Whether a peer has another state than the one that differed at `index`, and no fingerprint that could show it. */
function isReplaced({ fingerprint, applied, repairedAt = 0 }: Report, index: Index): boolean {
  // A peer without fingerprints has restored a snapshot, perhaps in a repair. One that starts has not got that far.
  if (fingerprint === undefined) return applied >= index
  // A restart also loses the latest fingerprint, but only a repair changes the state.
  return fingerprint.index < index && repairedAt >= index
}

/** A state that is not checked yet leads to no finding, so that a rollback has nothing to undo. */
function noteWord(turn: Turn, from: NodeId, { applied, outcomes, replay: other }: Report): Turn {
  const { replay } = turn.state.comparison
  const lastRun = Math.max(applied, other?.lastRun ?? 0)
  const pasts = [pastOf(outcomes, lastRun), ...(other?.past ? [other.past] : [])]
  const words = new Map(replay.words).set(from, { lastRun, pasts })
  return update(turn, { comparison: { replay: { ...replay, words } } })
}

/** A snapshot has replaced the state, so all findings about the old one are void. */
export function forgetFindings(turn: Turn, index: Index): Turn {
  if (turn.state.config.compares !== true) return turn
  const { peers, repair, difference, repairedAt } = turn.state.comparison
  const forgotten = [...peers.keys()].reduce(
    (next, id) =>
      updatePeer(next, id, { outcomes: NO_FINDING, fingerprints: NO_FINDING, changes: NO_FINDING }),
    turn,
  )
  return update(forgotten, {
    fingerprints: { taken: [], toCompare: undefined },
    comparison: {
      difference: undefined,
      askedAt: -Infinity,
      repairedAt: (repair ?? difference) ? index : repairedAt,
    },
  })
}

export const addHash = (turn: Turn, hash: StateHash): Turn =>
  update(turn, {
    comparison: { hashes: [...turn.state.comparison.hashes, hash].slice(-MAX_HASHES) },
  })
