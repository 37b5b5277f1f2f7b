import { uses } from '../behaviours.ts'
import type { Batch } from '../batch.ts'
import { requestControl } from '../controls.ts'
import { isCheck } from '../entries/checks.ts'
import { ReplayDiffers } from '../errors.ts'
import { read } from '../log.ts'
import { fullVoters } from '../members.ts'
import { reachedGoal } from '../reads.ts'
import { lacksSpace, type State } from '../state.ts'
import { findMismatch, findOtherInitial } from '../state/manifest.ts'
import { isReplayUnchecked, type Check, type StartCheck } from '../state/replay.ts'
import { update, type Turn } from '../turn.ts'
import type { Index, NodeId } from '../types.ts'
import { isStateless } from '../witnesses.ts'
import {
  ANSWER_MS,
  awaitContact,
  beginPoll,
  isDue,
  ownCheck,
  poll,
  setPoll,
  waited,
} from './poll.ts'
import { voteOf, type Vote } from './votes.ts'
import { lastKnown, setReplay } from './replay.ts'

/**
 * A server compares its state with those of the voters before it is ready, and stops if most of them contradict it. So a
 * broken release ends at its first server. docs/internals/replay.md explains the rules.
 */

/** The time for a check to be committed, and for the voters to take their manifests. */
const MANIFEST_MS = 10_000

/** Servers that can start at the same time. */
const MAX_MANIFESTS = 8

/** Runs after `loadEvidence`. A server that knows of a difference must start, for its repair. */
export function awaitCheck(turn: Turn): Turn {
  const { config, comparison, log } = turn.state
  const isOn = uses(config, 'startCheck') && config.compares === true && !comparison.difference
  const start = { isNew: log.lastIndex === 0 }
  return isOn ? setReplay(turn, { start }) : turn
}

/** Whether the machine takes a manifest after this batch. Nobody waits for a check in a replay. */
export const needsManifest = ({ catchUp, comparison }: State, batch: Batch): boolean =>
  isCheck(batch) &&
  (catchUp === 'done' || batch.index > (comparison.replay.start?.after ?? Infinity))

/** The machine has begun a manifest, or has taken it. */
export function addCheck(before: Turn, { index, manifest }: Check): Turn {
  const others = before.state.comparison.checks.filter((check) => check.index !== index)
  const checks = [...others, { index, ...(manifest && { manifest }) }].slice(-MAX_MANIFESTS)
  const turn = update(before, { comparison: { checks } })
  return manifest && !ownCheck(before.state) ? setPoll(turn, 'start', { askedAt: -Infinity }) : turn
}

/** Runs at the end of every turn. Throws `ReplayDiffers`. */
export function checkStart(turn: Turn): Turn {
  const { state } = turn
  const { replay } = state.comparison
  if (replay.start === undefined) return turn
  // A full disk may need a snapshot before it can catch up.
  if (isStateless(state) || state.disk.isFull) return setReplay(turn, { start: undefined })
  if (isReplayUnchecked(replay)) return turn
  if (replay.start.conflicts) return countVotes(awaitContact(turn, 'start'), replay.start)
  if (reachedGoal(state) === undefined) return turn
  const isSkipped = isInitialStart(state, replay.start) || !hasCommands(state)
  const start = isSkipped ? undefined : { ...replay.start, conflicts: new Map() }
  return checkStart(setReplay(beginPoll(turn, 'start'), { start }))
}

/** The first start of an initial member is no deploy. So the log of a new cluster gets no further entry. */
const isInitialStart = ({ cluster, config }: State, { isNew }: StartCheck): boolean =>
  isNew && cluster.initialMembers.voters.includes(config.id)

const hasCommands = ({ snapshots, log, appliedIndex }: State): boolean =>
  snapshots.latest !== undefined ||
  read(log, 1, appliedIndex).some(({ kind }) => kind === 'command' || kind === 'request')

type Objection = Extract<Vote, { type: 'contradicts' }> & { readonly id: NodeId }

function countVotes(turn: Turn, start: StartCheck): Turn {
  const time = waited(turn, 'start')
  const { state } = turn
  const voters = fullVoters(state.members).filter((id) => id !== state.config.id)
  const votes = voters.map((id) => ({ id, ...voteOf(state, start, id) }))
  const isMajority = (count: number): boolean => 2 * count > voters.length
  const having = (type: Vote['type']) => votes.filter((vote) => vote.type === type)
  const objections = having('contradicts') as readonly Objection[]
  if (objections.some((one) => isMajority(objections.filter(supports(one)).length)))
    return outvoted(turn, objections)
  const { absent } = state.comparison.replay
  const silent = time < ANSWER_MS ? having('silent').filter(({ id }) => !absent.includes(id)) : []
  const awaited = time < MANIFEST_MS && !lacksSpace(state) ? having('awaited') : []
  const open = [...silent, ...awaited].map(({ id }) => id)
  if (open.length > 0 && isMajority(objections.length + open.length))
    return poll(awaited.length > 0 ? requestCheck(turn, start) : turn, 'start', open)
  // During a rollback, some voters still have the new code.
  if (objections.some(({ isAboutCode }) => !isAboutCode)) return goOn(turn, objections)
  const isUnconfirmed = time >= MANIFEST_MS && having('agrees').length === 0
  const message = `the voters have not compared their states with this server's within ${MANIFEST_MS / 1000} s. It goes on: call node.promises.verify()`
  const warning = isUnconfirmed && { warning: { code: 'replay-unconfirmed', message } }
  return setReplay(turn, { start: undefined, ...warning })
}

/** Voters that also differ from each other have differed before this start, and no release would equal them all. */
const supports =
  (one: Objection) =>
  (other: Objection): boolean =>
    other.isFatal ||
    (one.manifest !== undefined &&
      other.manifest !== undefined &&
      findOtherInitial(one.manifest, other.manifest) === undefined &&
      findMismatch(one.manifest, other.manifest) === undefined)

function requestCheck(before: Turn, start: StartCheck): Turn {
  if (ownCheck(before.state) || (start.after !== undefined && !isDue(before, 'start')))
    return before
  const after = lastPassed(before.state, start)
  const turn = setPoll(before, 'start', { askedAt: -Infinity })
  return requestControl(setReplay(turn, { start: { ...start, after } }), { type: 'check', after })
}

/** The entry after which this server needs a check. A snapshot, or a database that is ahead of it, may have passed one. */
function lastPassed(state: State, { after = state.applyingIndex }: StartCheck): Index {
  const isTakingManifest = state.comparison.checks.some(({ index }) => index > after)
  const passed = isTakingManifest ? 0 : state.appliedIndex
  return Math.max(after, passed, state.snapshots.latest?.index ?? 0)
}

function outvoted(turn: Turn, objections: readonly Objection[]): Turn {
  const { config, snapshots } = turn.state
  // The option counts until a snapshot covers its entry.
  if ((config.lastAcceptedLoss ?? 0) <= (snapshots.latest?.index ?? 0))
    throw errorOf(turn.state, objections, false)
  const message = `the state differs from that on ${idsOf(objections).join(', ')}, in ${objections[0]!.where}, and an option accepts that: start all servers with the same code, and call node.promises.verify()`
  return setReplay(turn, { start: undefined, warning: { code: 'loss-accepted', message } })
}

function goOn(turn: Turn, objections: readonly Objection[]): Turn {
  const { code, message } = errorOf(turn.state, objections, true)
  return setReplay(turn, { start: undefined, warning: { code, message } })
}

const errorOf = (state: State, objections: readonly Objection[], goesOn: boolean): ReplayDiffers =>
  new ReplayDiffers(lastKnown(state), state.comparison.replay.directory, {
    where: objections[0]!.where,
    peers: idsOf(objections),
    goesOn,
  })

const idsOf = (objections: readonly Objection[]): readonly NodeId[] =>
  objections.map(({ id }) => id)
