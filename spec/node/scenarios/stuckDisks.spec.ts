import { BehaviorSubject, concatMap, distinctUntilChanged, filter, firstValueFrom, map } from 'rxjs'
import { merge, pipe, skip, take } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { memory } from '../../../adapters/storage/memory.ts'
import { currentStatus } from '../../../extensions/admin/currentStatus.ts'
import type { Storage } from '../../../node/main.ts'
import { latency, type LinkOperator } from '../../../adapters/transport/memory.ts'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'

const machine = {
  initial: 0,
  apply: (sum: number, by: number) => [sum + by, sum + by] as const,
  query: (sum: number, _: null) => sum,
}

type Trouble = 'is full' | 'hangs'

/** Takes no request while it is stuck. */
const stuckStorage =
  (isStuck$: BehaviorSubject<boolean>, trouble: Trouble): Storage =>
  (requests) => {
    const free$ = isStuck$.pipe(
      filter((isStuck) => !isStuck),
      take(1),
    )
    const space$ = isStuck$.pipe(
      distinctUntilChanged(),
      skip(1),
      filter(() => trouble === 'is full'),
      map((isShort) => ({ type: 'space', isShort }) as const),
    )
    const taken$ = requests.pipe(concatMap((request) => free$.pipe(map(() => request))))
    return merge(space$, memory()(taken$))
  }

/** Three servers with the shortcuts of production. `a` leads, and the sum is 1. */
async function start(trouble: Trouble, link: (clock: VirtualClock) => LinkOperator = () => pipe()) {
  const clock = new VirtualClock()
  const servers = new VirtualCluster<number, number, number, null, number>(
    { link: () => pipe(latency(1, clock), link(clock)) },
    clock,
  )
  const members = ['a', 'b', 'c']
  const disks = members.map((id, i) => {
    const isStuck$ = new BehaviorSubject(false)
    const storage = stuckStorage(isStuck$, trouble)
    servers.add(id, { members, machine, storage, shortcuts: true, random: () => i / 3 })
    return isStuck$
  })
  members.forEach(servers.start)
  onTestFinished(servers.stop)
  await servers.settle(servers.node('b').apply(1))
  servers.pass(200)
  return {
    servers,
    stick: (ids: string, isStuck = true) =>
      [...ids].forEach((id) => disks[members.indexOf(id)]!.next(isStuck)),
    ready: () => members.filter((id) => currentStatus(servers.node(id)).isReady).join(''),
  }
}

const TROUBLES = ['is full', 'hangs'] as const

it.each(TROUBLES)(
  'a follower whose disk %s is not ready once it misses a commit',
  async (trouble) => {
    const { servers, stick, ready } = await start(trouble)
    stick('c')
    servers.pass(4_000)
    expect(ready()).toBe('abc')
    await servers.settle(servers.node('a').apply(1))
    servers.pass(4_000)
    expect(ready()).toBe('ab')
    const waiting = servers.node('c').ready()
    stick('c', false)
    await servers.settle(waiting)
    expect(await servers.settle(firstValueFrom(servers.node('c').query(null)))).toBe(2)
  },
)

it.each(TROUBLES)('reads go on everywhere while the disk of each follower %s', async (trouble) => {
  const { servers, stick, ready } = await start(trouble)
  stick('bc')
  const written = servers.node('a').apply(1, { timeout: 60_000 })
  servers.pass(4_000)
  for (const id of 'abc')
    expect(await servers.settle(firstValueFrom(servers.node(id).query(null)))).toBe(1)
  expect(ready()).toBe('abc')
  stick('bc', false)
  expect(await servers.settle(written)).toBe(2)
})

it('a read waits for a follower that has committed early since its last report', async () => {
  let losesAcks = false
  const { servers, stick } = await start('is full', () =>
    filter(({ to, message }) => !(losesAcks && to === 'a' && message.type === 'appended')),
  )
  stick('bc')
  const written = servers.node('b').apply(1, { timeout: 60_000 })
  servers.pass(500)
  losesAcks = true
  stick('b', false)
  expect(await servers.settle(written)).toBe(2)
  const read = firstValueFrom(servers.node('c').query(null))
  servers.pass(500)
  losesAcks = false
  stick('c', false)
  expect(await servers.settle(read)).toBe(2)
})
