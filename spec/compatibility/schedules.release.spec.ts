import { pathToFileURL } from 'node:url'
import * as engine from 'rxraft'
import * as parts from 'rxraft/coordination'
import { seeded } from 'rxraft/testing'
import { firstValueFrom } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { released } from '../../tools/rig/released.ts'
import { record } from '../extensions/coordination/world.ts'
import { VirtualCluster } from '../support/virtualCluster.ts'

const load = async <T>(source: string) =>
  (await import(pathToFileURL(await released(source, '0.6')).href)) as T
const NEW = { engine, parts }
const OLD = {
  engine: await load<typeof engine>('node/main.ts'),
  parts: await load<typeof parts>('extensions/coordination/index.ts'),
}
const SCHEDULES = [
  [{ every: 200 }, { missed: 'all' }],
  [{ every: 500 }, { overlap: 'allow', delay: 700 }],
  ['* * * * * *', { timeZone: 'Europe/Berlin' }],
] as const

type Queue = parts.Queue<number>

it.each<
  [string, (node: Pick<engine.RaftNode<never, unknown>, 'seal'>, queue: Queue) => Promise<unknown>]
>([
  ['seal(6)', (node) => firstValueFrom(node.seal(6))],
  [
    'the first use of immediately',
    (_, queue) => queue.setSchedule('now', { every: 1e9, immediately: true }, -1),
  ],
])(
  'a cluster of 0.6 upgrades while its schedules fire, loses and doubles none, and can go back until %s',
  async (_, seal) => {
    const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
    const { clock, settle } = servers
    onTestFinished(servers.stop)
    const [failures, random, members] = [record(servers.failures$), seeded(1), [...'abc']]
    const runs = SCHEDULES.map((): number[] => [])
    function start(id: string, release: typeof NEW): Queue {
      if (release === OLD) servers.releases.set(id, OLD.engine.raft)
      else servers.releases.delete(id)
      const machine = release.engine.combine(release.parts.coordination) as never
      const node = servers.restart(id, {
        members,
        machine,
        random,
        shortcuts: true,
        fingerprintEntries: 16,
      })
      const queue = release.parts.coordinate(node).queue<number>('q')
      record(queue.work(({ value, due }) => runs[value]?.push(+due!), { concurrency: 9 }))
      return queue
    }
    // A crash during a job would repeat it.
    const passSeconds = () => clock.runUntil(clock.now() - (clock.now() % 1000) + 2150)
    const rules = async () => {
      const result = servers.node('b').apply(['coordination', { type: 'unschedule', name: '-' }])
      return ((await settle(result)) as parts.CoordinationResult).rules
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
    start('c', OLD)
    passSeconds()
    expect(String(failures.values[0]?.error)).toContain('upgrade rxraft')
  },
)
