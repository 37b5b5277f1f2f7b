// A cluster that 0.7 began has level 6, at which a schedule has no `startAt` and no `endAt`.
import { firstValueFrom } from 'rxjs'
import { expect, it, onTestFinished, vi } from 'vitest'
import * as NEW from '../../tools/rig/library.ts'
import { libraryOf, type Library } from '../../tools/rig/released.ts'
import { frozenCluster, inVirtualTime } from '../support/oldClusters.ts'
import { VirtualCluster } from '../support/virtualCluster.ts'

const OLD = await libraryOf()

function machineOf({ combine, coordination, setSchedule }: Library): object {
  const apply = (count: number, options: object, context: NEW.PartContext) =>
    [count + 1, setSchedule(context, 'q', `s${count}`, '@yearly', 1, options)] as const
  return combine({ app: { initial: 0, apply }, ...coordination }, { main: 'app' })
}

const boundsOf = (schedules: readonly { startAt?: unknown; endAt?: unknown }[]) =>
  schedules.map((it) => it.startAt ?? it.endAt ?? 0)

/** Three servers of 0.9, whose log has commands with bounds that 0.7 has ignored. */
async function clusterOf07() {
  const warn = vi.spyOn(console, 'warn').mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  const { storages, value } = await frozenCluster(
    '0.7',
    'ignored-bounds',
    (old) => ({ machine: machineOf(old) }),
    async (a, old) => {
      for (const options of [{ startAt: 1e12 }, { endAt: 1 }, { startAt: 'soon' }])
        await a.apply(options)
      return boundsOf(await old.coordinate(a).queue('q').schedules())
    },
  )
  const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
  onTestFinished(servers.stop)
  function start(id: string, release: Library) {
    if (release === OLD) servers.releases.set(id, inVirtualTime(OLD))
    else servers.releases.delete(id)
    const node = servers.restart(id, {
      members: [...'abc'],
      machine: machineOf(release),
      storage: storages.get(id)!,
      random: () => 'abc'.indexOf(id) / 3,
      ...(release === NEW && { holdLevel: true }),
    } as never)
    return release.coordinate(node).queue('q')
  }
  async function deploy(id: string) {
    const queue = start(id, NEW)
    await servers.advance(2000, 100)
    const verdict = await servers.settle(firstValueFrom(servers.node(id).verify()))
    expect(verdict).toMatchObject({ isEqual: true })
    return queue
  }
  for (const id of 'abc') start(id, OLD)
  await servers.advance(2000, 100)
  return { servers, deploy, warn, before: value }
}

// This comes first, because a process warns only once.
it("a command's startAt and endAt are ignored as by 0.7, in its log and after it, until level 7", async () => {
  const { servers, deploy, warn, before } = await clusterOf07()
  const set = (options: object) => servers.settle(servers.node('c').apply(options))
  expect(boundsOf(await servers.settle((await deploy('c')).schedules()))).toEqual(before)
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('seal(7)'))
  await set({ startAt: 1e12 })
  for (const id of 'ba') await deploy(id)
  expect(servers.node('c').tools.level()).toBe(6)

  await servers.settle(firstValueFrom(servers.node('c').seal(7)))
  await set({ startAt: 1e12 })
  expect(boundsOf(await servers.settle((await deploy('c')).schedules()))).toEqual([
    0, 0, 0, 0, 1e12,
  ])
})

it('a schedule with startAt seals the cluster, also beside servers of 0.9', async () => {
  const { servers, deploy } = await clusterOf07()
  const queue = await deploy('c')
  await servers.settle(queue.setSchedule('y', '@yearly', 1))
  expect(servers.node('c').tools.level()).toBe(6)
  await servers.settle(queue.setSchedule('x', { every: 1000 }, 1, { startAt: 1e6 }))
  expect(await servers.settle(queue.getSchedule('x'))).toMatchObject({ next: 1e6 })
  expect(servers.node('c').tools.level()).toBe(7)
})
