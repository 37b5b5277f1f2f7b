import { defer, last, noop, tap } from 'rxjs'
import { ASK_MS } from '../../../lib/state/comparison.ts'
import type { NodeId } from '../../../lib/types.ts'
import type { BooksNode } from './books.ts'
import type { ClusterRun } from './clusterRun.ts'
import type { Stage } from './stage.ts'

/** What a cluster has to do once its faults have ended. */
export async function checkQuietCluster(run: ClusterRun): Promise<void> {
  const { stage } = run
  await regainDatabases(stage)
  await catchUp(stage)
  await removeBroken(stage)
  if (stage.application.struck.size > 0) {
    await findDifferences(run)
    await repairAll(run)
  }
  await finishDeploy(run)
  await restartFromSnapshot(run)
  await checkSeal(stage)
  await serveEverywhere(run)
  const states = await verify(run)
  stage.demand(states.size === 1, 'servers are equal', () => `at the end: ${groupsOf(states)}`)
  await stage.until('streams catch up', () => missingInStreams(run))
  run.callers.checkOnce()
}

const nodeOf = (stage: Stage, id: NodeId): BooksNode => stage.runningAs(id)!.node

const firstOf = (stage: Stage, missing: (id: NodeId) => string | undefined): string | undefined =>
  stage.memberIds.map(missing).find((what) => what !== undefined)

const catchUp = (stage: Stage): Promise<void> =>
  stage.until('servers catch up', () => {
    const leader = stage.stateOf(stage.leader?.id ?? '')
    if (leader === undefined) return 'no server leads'
    if (leader.members.outgoing.length > 0) return 'a membership change does not end'
    return firstOf(stage, (id) => {
      const state = stage.stateOf(id)
      if (state === undefined) return `${id} is down`
      if (state.comparison.repair !== undefined) return `the repair of ${id} does not end`
      const isQuiet = state.term === leader.term && state.appliedIndex === leader.log.lastIndex
      return isQuiet ? undefined : `${id} stays at entry ${state.appliedIndex}`
    })
  })

/** A server that differs is no source for a lost database. So without a majority, the operator has to choose a state. */
const regainDatabases = (stage: Stage): Promise<void> =>
  stage.until('servers catch up', () => {
    const lagging = firstOf(stage, (id) => (stage.stateOf(id)?.catchUp === 'done' ? undefined : id))
    const comparisonOf = (id: NodeId) => stage.stateOf(id)?.comparison
    const lost = stage.memberIds.find((id) => comparisonOf(id)?.repair?.loss)
    const [from, ...others] = stage.memberIds.filter((id) => comparisonOf(id)?.difference)
    for (const id of lost === undefined ? [] : others)
      nodeOf(stage, id).repair({ from: from!, timeout: 700 }).subscribe({ error: noop })
    return (lost ?? lagging) && `${lost ?? lagging} gets no state`
  })

/** A voter without a disk would block each upgrade. */
async function removeBroken(stage: Stage): Promise<void> {
  const { servers, membership } = stage.cluster
  const broken = servers.filter(({ id, disk }) => membership.isMember(id) && disk.isCorrupt)
  if (broken.length === 0) return
  const remove = broken.map(({ id }) => id)
  await stage.succeed('change()', () =>
    defer(() => stage.leader!.node.change({ remove })).pipe(last()),
  )
  await catchUp(stage)
}

/** The members by their true states. */
type Groups = ReadonlyMap<string, readonly NodeId[]>

const groupsOf = (states: Groups | readonly (readonly NodeId[])[]): string =>
  [...states.values()]
    .map((ids) => ids.toSorted().join(' '))
    .sort()
    .join(' | ')

/** Requires that `verify()` finds the true groups. */
async function verify({ stage, states }: ClusterRun): Promise<Groups> {
  await catchUp(stage)
  const { groups, index } = await stage.succeed('verify()', () =>
    nodeOf(stage, stage.chance.pick(stage.memberIds))
      .verify({ timeout: 700 })
      .pipe(required(({ missing }) => !missing.some((id) => stage.memberIds.includes(id)))),
  )
  const found = new Map<string, NodeId[]>()
  for (const id of groups.flat()) {
    const books = stage.application.verified(id)
    states.check(id, 'the state', books, { atLeast: index })
    found.set(JSON.stringify(books), [...(found.get(JSON.stringify(books)) ?? []), id])
  }
  stage.demand(
    groupsOf(found) === groupsOf(groups),
    'verify finds the groups',
    () => `it gives ${groupsOf(groups)}, expected ${groupsOf(found)}`,
  )
  return found
}

/** Requires that the servers of a majority answer, and no others. */
async function findDifferences(run: ClusterRun): Promise<void> {
  const { stage } = run
  // Servers take a fingerprint only at some entries.
  const end = stage.model.last + stage.settings.fingerprintEntries
  await stage.until('calls succeed', () => {
    if (stage.model.last >= end) return undefined
    stage.leader?.node.verify({ timeout: 20 }).subscribe({ error: noop })
    return 'verify() appends no barrier'
  })
  const groups = [...(await verify(run)).values()]
  await stage.until('differences are found', () => wrongSide(stage, groups))
  if (groups.length === 1) return
  stage.count('lastingDifference')
  for (const id of stage.chance.shuffle(stage.memberIds)) {
    await stage.succeed('snapshot()', () => nodeOf(stage, id).snapshot())
    run.operator.restart(id)
  }
  await catchUp(stage)
  await stage.runUntil(stage.now + ASK_MS)
  await stage.until('a difference is not forgotten', () => wrongSide(stage, groups))
}

function wrongSide(stage: Stage, groups: readonly (readonly NodeId[])[]): string | undefined {
  const { voters } = stage.cluster.membership.members!
  const serves = (id: NodeId): boolean => stage.stateOf(id)?.comparison.difference === undefined
  const majority = groups.find(
    (ids) => 2 * ids.filter((id) => voters.includes(id)).length > voters.length,
  )
  const among = `among ${groupsOf(groups)}`
  if (majority === undefined)
    return groups.filter((ids) => ids.some(serves)).length > 1
      ? `two sides serve ${among}`
      : undefined
  return firstOf(stage, (id) =>
    serves(id) === majority.includes(id)
      ? undefined
      : `${id} ${serves(id) ? 'serves' : 'refuses'} ${among}`,
  )
}

/** Gives all servers the state of any one. */
async function repairAll(run: ClusterRun): Promise<void> {
  const { stage } = run
  const [source, ...others] = stage.chance.shuffle([...(await verify(run)).values()])
  const from = source![0]!
  for (const id of others.flat())
    await stage.succeed(`the repair of ${id}`, () => nodeOf(stage, id).repair({ from }))
  await stage.until('a repair ends a difference', () => wrongSide(stage, [stage.memberIds]))
}

async function finishDeploy({ stage, operator }: ClusterRun): Promise<void> {
  const { application, world, model } = stage
  for (const id of stage.memberIds)
    if (application.releases.get(id) !== world.release) operator.restart(id)
  await catchUp(stage)
  if (model.version === world.release) return
  await stage.succeed('upgrade()', () =>
    nodeOf(stage, stage.chance.pick(stage.memberIds)).upgrade(undefined, { timeout: 700 }),
  )
  stage.demand(
    model.version === world.release,
    'upgrade tells the version',
    () => `it succeeds, but version ${model.version} is in force`,
  )
}

/** A quiet cluster takes no new fingerprint, so servers can only compare those that they have kept. */
async function restartFromSnapshot({ stage, operator, subscribers }: ClusterRun): Promise<void> {
  await catchUp(stage)
  const id = stage.chance.pick(stage.memberIds)
  const taken = () => stage.stateOf(id)!.fingerprints.taken.map(({ index }) => index)
  // A database stores a fingerprint with its next transaction.
  const before = taken().findLast((index) => index < stage.model.last) ?? 0
  await stage.succeed('snapshot()', () => nodeOf(stage, id).snapshot())
  operator.restart(id)
  await catchUp(stage)
  // A change of the members may have been under way.
  if (!stage.memberIds.includes(id)) return
  stage.demand(
    Math.max(0, ...taken()) >= before,
    'a fingerprint lasts',
    () => `${id} has forgotten its fingerprint of entry ${before}`,
  )
  subscribers.rereadLog(stage.runningAs(id)!)
}

async function checkSeal(stage: Stage): Promise<void> {
  const level = stage.model.seal as 0 | 1 | 2
  if (level === 0) return
  await catchUp(stage)
  for (const id of stage.memberIds) {
    let isKnown = false
    nodeOf(stage, id)
      .seal(level)
      .subscribe(() => (isKnown = true))
      .unsubscribe()
    stage.demand(isKnown, 'a seal lasts', () => `${id} has forgotten the seal of level ${level}`)
  }
}

export async function serveEverywhere({ stage, callers }: ClusterRun): Promise<void> {
  for (const id of stage.memberIds) {
    await stage.succeed(`a command at ${id}`, () =>
      defer(() => nodeOf(stage, id).apply(['ledger', callers.nextCommand(0)[1]], { timeout: 700 })),
    )
  }
}

const missingInStreams = ({ stage, subscribers, consumers }: ClusterRun): string | undefined =>
  consumers.missing() ??
  firstOf(stage, (id) =>
    stage.stateOf(id)?.snapshots.writing
      ? `the snapshot of ${id} still waits`
      : subscribers.missing(id),
  )

const required = <T>(holds: (value: T) => boolean) =>
  tap((value: T) => {
    if (!holds(value)) throw new Error(`it gives ${JSON.stringify(value)}`)
  })
