import { first, noop, Subscription, switchMap } from 'rxjs'
import { isReady } from '../../../lib/protocol/additions/health/readiness.ts'
import { isUnderRepair } from '../../../lib/protocol/holds.ts'
import { fullVoters } from '../../../lib/protocol/members.ts'
import { isQuorum } from '../../../lib/protocol/quorum.ts'
import type { State } from '../../../lib/protocol/state.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'
import { messageOf } from '../recorder.ts'
import type { ClusterRun } from './clusterRun.ts'
import type { Running, Script, Stage } from './stage.ts'

const OUTAGES = 4
/** An election, and the 2 s that a doubt and the check of a start each give a silent voter. */
const PROGRESS_MS = 6_000
/** A repair without its source outlasts the outage. */
const REPAIR_MS = 60_000
const CALL_MS = 400
const STOP_MS = 120

/** Servers leave at a bad moment, and stay away until the others have served. No operator helps meanwhile. */
export function* checkOutages(run: ClusterRun): Script {
  const { stage } = run
  const { chance, cluster } = stage
  for (let left = OUTAGES; left > 0; left--) {
    const repairs = new Subscription()
    if (chance.is(0.6)) run.admin?.changeAtRandom()
    yield* stage.runUntil(stage.now + chance.between(0, 30))
    yield* chance.is(0.25) ? leaveInCheck(run) : leaveAfter(stage, disturb(run, repairs))
    yield* stage.runUntil(stage.now + 2 * STOP_MS)
    yield* demandProgress(run)
    repairs.unsubscribe()
    for (const server of cluster.recoverable) server.start()
    yield* stage.runUntil(stage.now + chance.between(0, 300))
  }
  yield* stage.until('calls end', () => (run.admin?.pending ? 'a change does not end' : undefined))
}

/** Gives one server something to wait for, and returns the server that it needs for that. */
function disturb(
  { stage, operator, losses }: ClusterRun,
  repairs: Subscription,
): Running | undefined {
  const { chance, leader } = stage
  const [at, other] = chance.shuffle(stage.running.filter(({ id }) => stage.memberIds.includes(id)))
  if (at === undefined || other === undefined) return leader
  const kind = chance.pick(['restart', 'repair', 'loss'] as const)
  if (kind === 'restart') operator.restart(at.id)
  if (kind === 'loss') losses?.strike(at)
  if (kind !== 'repair') return leader
  stage.act('longRepair', `${at.id} from ${other.id}`)
  repairs.add(at.node.repair({ from: other.id, timeout: REPAIR_MS }).subscribe({ error: noop }))
  return other
}

function* leaveAfter(stage: Stage, needed: Running | undefined): Script {
  const { chance } = stage
  yield* stage.runUntil(stage.now + chance.between(0, chance.pick([2, 20, 200])))
  const victims = [chance.is(0.7) ? needed : undefined, chance.pick(stage.running)]
  for (const at of victims.filter((it) => it !== undefined).slice(0, chance.pick([1, 1, 2])))
    leave(stage, at)
}

/** The worst moment for a voter to leave is right after its first answer to a server that starts. */
function* leaveInCheck({ stage, operator }: ClusterRun): Script {
  const starter = stage.chance.pick(stage.running.filter(({ id }) => stage.memberIds.includes(id)))
  const watch = stage.step$.subscribe(({ id, step }) => {
    const [voter] = step.state.comparison.replay.start?.conflicts?.keys() ?? []
    if (id !== starter?.id || voter === undefined) return
    watch.unsubscribe()
    stage.cluster.clock.after(0, () => stage.at(stage.runningAs(voter), (at) => leave(stage, at)))
  })
  if (starter !== undefined) operator.restart(starter.id)
  const end = stage.now + CALL_MS
  while (!watch.closed && stage.now < end) yield* stage.runUntil(stage.now + 20)
  watch.unsubscribe()
}

function leave(stage: Stage, { id, server }: Running): void {
  stage.act('outage', id)
  if (stage.chance.is(0.5)) server.crash(1)
  else server.stop(STOP_MS, noop)
}

/** The leader, and each member without an excuse, must take a command and answer a read. */
function* demandProgress({ stage, callers }: ClusterRun): Script {
  const calls = new Map<NodeId, Subscription>()
  const results = new Map<NodeId, string | undefined>()
  const lackAt = (id: NodeId): string | undefined => {
    if (results.has(id) && results.get(id) === undefined) return undefined
    if (calls.get(id)?.closed !== false) {
      const { node } = stage.runningAs(id)!
      const call$ = node.propose(['ledger', callers.soundOrder()], { timeout: CALL_MS }).pipe(
        first(({ type }) => type === 'applied'),
        switchMap(() => node.query(['ledger', null], { timeout: CALL_MS })),
      )
      const next = (): void => void results.set(id, undefined)
      calls.set(
        id,
        call$.subscribe({ next, error: (it: unknown) => results.set(id, messageOf(it)) }),
      )
    }
    return `${id} gives ${results.get(id) ?? 'no result'}`
  }
  const missing = (): string | undefined => {
    const states = new Map(stage.running.flatMap(({ id }) => loadedState(stage, id)))
    const excuse = findExcuse(states)
    if (excuse !== undefined) return void stage.count(excuse)
    if (stage.leader === undefined) return 'no server leads'
    const due = stage.memberIds.filter((id) => states.has(id) && mustServe(states.get(id)!))
    const lack = [stage.leader.id, ...due].map(lackAt).find((it) => it !== undefined)
    if (lack === undefined) stage.count('servedInOutage')
    return lack
  }
  yield* stage.until('a sound majority serves', missing, PROGRESS_MS)
  for (const call of calls.values()) call.unsubscribe()
}

const mustServe = (state: State): boolean => isReady(state) || !isUnderRepair(state)

/** A server with an empty log may refuse its vote. */
function loadedState(stage: Stage, id: NodeId): readonly [NodeId, State][] {
  const state = stage.stateOf(id)
  return state !== undefined && state.log.lastIndex > 0 ? [[id, state]] : []
}

/** Why the running servers are no sound majority. */
function findExcuse(states: ReadonlyMap<NodeId, State>): string | undefined {
  const candidates = [...states.values()].filter(
    ({ members, config }) =>
      fullVoters(members).includes(config.id) && isQuorum(members, (id) => states.has(id)),
  )
  if (candidates.length === 0) return 'noQuorum'
  const electable = candidates.filter((state) =>
    isQuorum(state.members, (id) => states.has(id) && !isAhead(states.get(id)!, state)),
  )
  // Such as a witness, which has acknowledged what only a server that has left can replicate.
  if (electable.length === 0) return 'logOnlyOnAbsent'
  const isSound = (id: NodeId): boolean => states.has(id) && !isUnderRepair(states.get(id)!)
  const hasState = ({ members }: State): boolean =>
    fullVoters({ ...members, outgoing: [] }).some(isSound)
  return electable.some(hasState) ? undefined : 'stateOnlyOnAbsent'
}

const isAhead = ({ log: one }: State, { log: other }: State): boolean =>
  one.lastTerm === other.lastTerm ? one.lastIndex > other.lastIndex : one.lastTerm > other.lastTerm
