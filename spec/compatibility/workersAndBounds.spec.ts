import { firstValueFrom, NEVER } from 'rxjs'
import { latency } from 'rxraft/transport/memory'
import { expect, it, onTestFinished, vi } from 'vitest'
import { VirtualClock } from '../../tools/simulator/time/virtualClock.ts'
import * as NEW from '../extensions/admin/release.ts'
import { loadRelease } from '../extensions/admin/support.ts'
import { record } from '../extensions/coordination/world.ts'
import { VirtualCluster } from '../support/virtualCluster.ts'

const OLD = await loadRelease('0.7')

const onlyCoordination = ({ engine, parts }: typeof NEW): object =>
  engine.combine(parts.coordination)

/** Three servers that a release has begun, and `a` leads. */
async function clusterOf(first: typeof NEW, ms = 1, machineOf = onlyCoordination) {
  const clock = new VirtualClock()
  const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>(
    { link: () => latency(ms, clock) },
    clock,
  )
  onTestFinished(servers.stop)
  function start(id: string, release: typeof NEW) {
    const { engine, parts } = release
    servers.releases.set(id, engine.raft)
    const node = servers.restart(id, {
      members: [...'abc'],
      machine: machineOf(release),
      electionTimeout: [300, 600],
      heartbeat: 100,
      random: () => 'abc'.indexOf(id) / 3,
      ...(release !== NEW && { shortcuts: true, [Symbol.for('rxraft.allBehaviours')]: true }),
    } as never)
    return parts.coordinate(node, { timeout: 4000 })
  }
  const shops = [...'abc'].map((id) => start(id, first))
  await servers.advance(1000, 100)
  for (const shop of shops) void shop.unschedule('-')
  await servers.advance(1000, 100)
  return { servers, clock, shops, start }
}

/** The ms until a job starts although the first workers in line are gone. */
async function delayOf(release: typeof NEW, count: number, gone: number, ms: number) {
  const { servers, clock, shops } = await clusterOf(release, ms)
  let startedAt = Infinity
  const handle = () => ((startedAt = clock.now()), NEVER)
  const workers = Array.from({ length: count }, (_, i) => {
    const worker = record(shops[i % 3]!.queue('q').work(handle))
    servers.pass(100)
    return worker
  })
  for (const worker of workers.slice(0, gone)) worker.stop()
  const addedAt = clock.now()
  void shops[0]!.queue('q').add(1)
  await servers.advance(500, 100)
  return startedAt - addedAt
}

it.each([
  [2, 1, 1],
  [3, 1, 1],
  [3, 2, 20],
  [5, 1, 1],
])(
  'a job waits no longer than with 0.7: %i idle workers, of which %i are gone, links of %i ms',
  async (...given) => {
    const before = await delayOf(OLD, ...given)
    expect(before).toBeLessThan(Infinity)
    expect(await delayOf(NEW, ...given)).toBeLessThanOrEqual(before)
  },
)

it('a schedule with startAt is refused beside a server of 0.7, and works once that is upgraded', async () => {
  const { servers, start } = await clusterOf(OLD)
  const deploy = async (id: string) => {
    const shop = start(id, NEW)
    await servers.advance(2000, 100)
    return shop
  }
  await deploy('b')
  const queue = (await deploy('c')).queue('q')
  const set = () => servers.settle(queue.setSchedule('x', { every: 1000 }, 1, { startAt: 1e6 }))
  await expect(set()).rejects.toThrow(/0\.7 or earlier.*upgrade every member/)
  expect(await servers.settle(queue.schedules())).toEqual([])
  await servers.settle(queue.setSchedule('y', '@yearly', 1))
  const verdict = await servers.settle(firstValueFrom(servers.node('c').verify()))
  expect(verdict).toMatchObject({ isEqual: true })

  // The wish of the refused call runs out.
  await servers.advance(2000, 100)
  await deploy('a')
  expect(servers.node('c').tools.level()).toBe(6)
  await set()
  expect(await servers.settle(queue.getSchedule('x'))).toMatchObject({ next: 1e6 })
  expect(servers.node('c').tools.level()).toBe(7)
})

function settingSchedules({ engine, parts }: typeof NEW): object {
  const apply = (count: number, options: object, context: NEW.engine.PartContext) =>
    [count + 1, parts.setSchedule(context, 'q', `s${count}`, '@yearly', 1, options)] as const
  return engine.combine({ app: { initial: 0, apply }, ...parts.coordination }, { main: 'app' })
}

it("a command's startAt and endAt are ignored as by 0.7, in its log and beside it, until level 7", async () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  const { servers, shops, start } = await clusterOf(OLD, 1, settingSchedules)
  const set = (options: object) => servers.settle(servers.node('c').apply(options))
  const schedules = () => servers.settle(shops[2]!.queue('q').schedules())
  async function deploy(id: string) {
    shops['abc'.indexOf(id)] = start(id, NEW)
    await servers.advance(2000, 100)
    const verdict = await servers.settle(firstValueFrom(servers.node(id).verify()))
    expect(verdict).toMatchObject({ isEqual: true })
  }
  for (const options of [{ startAt: 1e12 }, { endAt: 1 }, { startAt: 'soon' }]) await set(options)
  const before = await schedules()
  await deploy('c')
  expect(await schedules()).toEqual(before)
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('seal(7)'))
  await set({ startAt: 1e12 })
  for (const id of 'ba') await deploy(id)
  expect(servers.node('c').tools.level()).toBe(6)

  await servers.settle(firstValueFrom(servers.node('c').seal(7)))
  await set({ startAt: 1e12 })
  await deploy('c')
  expect((await schedules()).map((it) => it.startAt ?? it.endAt ?? 0)).toEqual([0, 0, 0, 0, 1e12])
})
