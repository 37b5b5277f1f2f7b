import { seeded } from 'rxraft/testing'
import { firstValueFrom } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { libraryOf } from '../../tools/rig/released.ts'
import { record } from '../extensions/coordination/world.ts'
import { VirtualCluster } from '../support/virtualCluster.ts'
import * as NEW from '../../tools/rig/library.ts'
import { frozenCluster, inVirtualTime } from '../support/oldClusters.ts'

const OLD = await libraryOf()
const SCHEDULES = [
  [{ every: 200 }, { missed: 'all' }],
  [{ every: 500 }, { overlap: 'allow', delay: 700 }],
  ['* * * * * *', { timeZone: 'Europe/Berlin' }],
] as const

type Queue = NEW.Queue<number>

it.each<
  [string, (node: Pick<NEW.RaftNode<never, unknown>, 'seal'>, queue: Queue) => Promise<unknown>]
>([
  ['seal(6)', (node) => firstValueFrom(node.seal(6))],
  [
    'the first use of immediately',
    (_, queue) => queue.setSchedule('now', { every: 1e9, immediately: true }, -1),
  ],
])(
  'a cluster that 0.6 began goes from 0.9 to this release and back while its schedules fire, and loses and doubles none, also at %s',
  async (_, seal) => {
    const { storages } = await frozenCluster('0.6', 'coordination', (old) => ({
      machine: old.combine(old.coordination),
    }))
    const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
    const { clock, settle } = servers
    onTestFinished(servers.stop)
    const [failures, random, members] = [record(servers.failures$), seeded(1), [...'abc']]
    const runs = SCHEDULES.map((): number[] => [])
    function start(id: string, release: typeof NEW): Queue {
      if (release === OLD) servers.releases.set(id, inVirtualTime(OLD))
      else servers.releases.delete(id)
      const machine = release.combine(release.coordination) as never
      const node = servers.restart(id, {
        members,
        machine,
        random,
        storage: storages.get(id)!,
        fingerprintEntries: 16,
        ...(release === NEW && { holdLevel: true }),
      })
      const queue = release.coordinate(node).queue<number>('q')
      record(queue.work(({ value, due }) => runs[value]?.push(+due!), { concurrency: 9 }))
      return queue
    }
    // A crash during a job would repeat it.
    const passSeconds = () => clock.runUntil(clock.now() - (clock.now() % 1000) + 2150)
    const rules = async () => {
      const result = servers.node('b').apply(['coordination', { type: 'unschedule', name: '-' }])
      return ((await settle(result)) as NEW.CoordinationResult).rules
    }
    let queue = members.map((id) => start(id, OLD))[0]!
    for (const [i, [when, options]] of SCHEDULES.entries())
      await settle(queue.setSchedule(String(i), when, i, options))
    for (const [id, release] of [
      ['a', NEW],
      ['b', NEW],
      ['c', NEW],
      ['a', OLD],
      ['a', NEW],
    ] as const) {
      passSeconds()
      expect(await settle(firstValueFrom(servers.node('b').verify()))).toMatchObject({
        isEqual: true,
      })
      expect(await rules()).toBe(4)
      passSeconds()
      queue = start(id, release)
    }
    await settle(seal(servers.node('a'), queue))
    passSeconds()
    expect([await rules(), failures.values]).toEqual([5, []])
    for (const [i, every] of [200, 500, 1000].entries()) {
      const dues = runs[i]!.sort((a, b) => a - b)
      expect(dues).toEqual(dues.map((_, k) => dues[0]! + k * every))
      expect(dues.at(-1)! - dues[0]!).toBeGreaterThan(clock.now() - 3000)
    }
  },
)
