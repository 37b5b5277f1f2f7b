import assert from 'node:assert/strict'
import { concatMap, defer, ignoreElements, NEVER, takeUntil, tap, timer } from 'rxjs'
import type { LeaveOptions } from '../../../extensions/replica/index.ts'
import {
  formed,
  hasNoticed,
  idOf,
  isReady,
  type Fleet,
  type Host,
  type Scenarios,
} from './fleet.ts'
import { randomRun } from './randomRun.ts'

const GRACE_MS = 30_000

/** Beside the fleet's own writes, which are times. */
let writes = 0

/** What became of a replica that got its signal. */
interface Pod {
  readonly host: Host
  hasFinished: boolean
  isKilled: boolean
}

/** As Kubernetes ends a pod, whose work takes `ms` more and ends with a write. After the grace it is killed. */
function terminate(
  fleet: Fleet,
  host: Host,
  ms: number,
  options?: LeaveOptions,
  grace = GRACE_MS,
): Pod {
  const { clock } = fleet
  const node = host.node!
  const pod = { host, hasFinished: false, isKilled: false }
  const write = --writes
  const write$ = defer(() => node.apply(write)).pipe(
    tap({
      next: () => {
        fleet.acknowledged.push(write)
        pod.hasFinished = true
      },
      error: (error: unknown) => fleet.failedWrites.push(error),
    }),
  )
  node.onStop(() => (ms === Infinity ? NEVER : timer(ms, clock).pipe(concatMap(() => write$))))
  fleet.beginLeaving(host, options)
  timer(grace, clock).subscribe(() => {
    pod.isKilled = host.node === node
    if (pod.isKilled) fleet.kill(host)
  })
  return pod
}

/** `maxSurge: 1`, `maxUnavailable: 0`: a pod that terminates counts no longer, so the next one starts at once. */
async function rollOut(fleet: Fleet, retire: (host: Host) => Pod): Promise<Pod[]> {
  const pods = []
  for (const old of fleet.running.filter(({ isLeaving }) => !isLeaving)) {
    const [next] = fleet.add(1, { bootstrap: false })
    await fleet.until('the new replica is ready', () => isReady(next!))
    pods.push(retire(old))
  }
  return pods
}

async function assertClean(fleet: Fleet, pods: readonly Pod[]): Promise<void> {
  await fleet.until('the old ones are gone', () => pods.every(({ host }) => !host.node), GRACE_MS)
  await fleet.whole(5_000)
  await fleet.verify()
  assert.deepEqual(fleet.failedWrites, [])
  assert.ok(pods.every(({ host }) => !hasNoticed(host, 'left-as-voter')))
}

/** Runs a consumer on a replica, and notes each start of its handler. */
function consume(fleet: Fleet, { node }: Host, starts: number[], msOf: () => number): void {
  node!
    .consume(
      'outbox',
      ({ index }) => {
        starts.push(index)
        const ms = msOf()
        return ms === Infinity ? NEVER : timer(ms, fleet.clock)
      },
      { after: 0 },
    )
    .pipe(ignoreElements(), takeUntil(node!.tools.ending$))
    .subscribe()
}

const assertOnce = (starts: readonly number[]): void =>
  assert.equal(new Set(starts).size, starts.length, 'the outbox repeated a commit')

export const drainingScenarios: Scenarios = {
  async 'draining voters that are killed after their grace have passed their votes on'(fleet) {
    await formed(fleet)
    const pods = await rollOut(fleet, (old) => terminate(fleet, old, Infinity, {}, 15_000))
    await assertClean(fleet, pods)
    assert.ok(pods.every(({ isKilled }) => isKilled))
  },

  async 'draining replicas serve the calls of their work, and stop when it ends'(fleet) {
    await formed(fleet)
    const pods = await rollOut(fleet, (old) => terminate(fleet, old, 8_000))
    await fleet.until('they have left', () => fleet.running.length === 3, 9_000)
    await assertClean(fleet, pods)
    assert.ok(pods.every(({ hasFinished }) => hasFinished))
  },

  async 'a draining standby that is silent for a moment stays a member'(fleet) {
    await formed(fleet, 4)
    const pod = terminate(fleet, fleet.voters[1]!, 6_000)
    await fleet.run(1_000)
    fleet.network.apart = [pod.host.address]
    await fleet.run(3_000)
    fleet.network.apart = []
    await assertClean(fleet, [pod])
    assert.ok(pod.hasFinished)
    await fleet.until('it is removed', () => fleet.members.learners.length === 0, 11_000)
  },

  async 'endless work and a missing successor share one deadline'(fleet) {
    const [host] = (await formed(fleet)) as [Host]
    terminate(fleet, host, Infinity, { timeout: 6_000, waitForSuccessor: true })
    await fleet.run(5_900)
    assert.ok(host.node !== undefined && !isReady(host))
    await fleet.until('it has left', () => host.node === undefined, 500)
    assert.ok(hasNoticed(host, 'stop-cut-short'))
  },

  async 'a draining voter waits for a standby that comes during its work'(fleet) {
    await formed(fleet)
    const pod = terminate(fleet, fleet.voters[1]!, 5_000)
    await fleet.run(4_000)
    // The work ends when the leader knows the newcomer, and has not yet given it the vote.
    fleet.network.delayOf = () => 100
    fleet.add(1)
    await assertClean(fleet, [pod])
  },

  async 'a draining leader without a standby lets the outbox go on at another voter'(fleet) {
    const starts: number[] = []
    for (const host of await formed(fleet)) consume(fleet, host, starts, () => 10)
    await fleet.run(1_000)
    const leader = fleet.leader!
    terminate(fleet, leader, 10_000)
    const { length } = starts
    await fleet.run(3_000)
    assert.notEqual(fleet.leader, leader)
    assert.ok(starts.length > length)
    assertOnce(starts)
  },

  async 'a draining leader finishes the commit in hand before it passes anything on'(fleet) {
    const starts: number[] = []
    for (const host of await formed(fleet, 4)) consume(fleet, host, starts, () => 2_000)
    await fleet.run(500)
    const pods = [terminate(fleet, fleet.leader!, 0)]
    await assertClean(fleet, pods)
    // The only voter gives up its vote without a transfer.
    void fleet.leader!.node!.resize(1)
    await fleet.whole(5_000, 1)
    const { length } = starts
    await fleet.until('a handler begins', () => starts.length > length)
    const { host } = terminate(fleet, fleet.leader!, 0)
    await fleet.until('it has left', () => host.node === undefined, 5_000)
    await fleet.run(2_000)
    assertOnce(starts)
  },

  async 'a handler that hangs keeps the vote for half of the time at most'(fleet) {
    await formed(fleet, 4)
    const leader = fleet.leader!
    consume(fleet, leader, [], () => Infinity)
    await fleet.run(500)
    const pod = terminate(fleet, leader, 0, { timeout: 8_000 })
    await fleet.until(
      'its vote has moved',
      () => !fleet.members.voters.includes(idOf(leader)),
      6_000,
    )
    await assertClean(fleet, [pod])
  },
}

/** Rolling deploys without lasting disks, with work and a grace of any length. Or the random faults, with such work. */
export async function randomDraining(fleet: Fleet): Promise<void> {
  const { random, network, clock } = fleet
  if (random() < 0.25) {
    const beginLeaving = fleet.beginLeaving.bind(fleet)
    fleet.beginLeaving = (host, options) => {
      host.node?.onStop(() => timer(random() * 8_000, clock))
      beginLeaving(host, options)
    }
    return void (await randomRun(fleet))
  }
  await formed(fleet, 3 + Math.floor(random() * 2))
  const slowest = 2 + random() * 60
  network.delayOf = () => random() * slowest
  const grace = random() < 0.5 ? GRACE_MS : 5_000 + random() * 15_000
  const fitting: Pod[] = []
  const retire = (host: Host): Pod => {
    const fits = random() < 0.6
    const ms = fits ? random() * (Math.min(grace, 20_000) - 3_000) : Infinity
    const pod = terminate(fleet, host, ms, { waitForSuccessor: random() < 0.5 }, grace)
    if (fits) fitting.push(pod)
    return pod
  }
  const pods = [...(await rollOut(fleet, retire)), ...(await rollOut(fleet, retire))]
  await assertClean(fleet, pods)
  assert.ok(
    fitting.every(({ hasFinished }) => hasFinished),
    'work that fits was cut short',
  )
  assert.ok(grace < GRACE_MS || pods.every(({ isKilled }) => !isKilled), 'a replica was killed')
}
