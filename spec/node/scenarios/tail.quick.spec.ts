import { expect, it, onTestFinished } from 'vitest'
import { currentStatus } from '../../../extensions/admin/currentStatus.ts'
import { Servers } from '../machines/durable/support.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'

type Words = readonly string[]

/** `a` applies 50 commands one by one, and takes a snapshot. Then `b` joins. */
async function join(keep: (words: Words, word: string) => Words, options: object = {}) {
  const servers = new VirtualCluster<Words, string, null>()
  onTestFinished(servers.stop)
  const applied = { a: 0, b: 0 }
  const optionsOf = (id: 'a' | 'b') => ({
    machine: {
      initial: [] as Words,
      apply: (words: Words, word: string) => (applied[id]++, [keep(words, word), null] as const),
    },
    ...{ shortcuts: true, strict: false, ...options },
  })
  const a = servers.restart('a', optionsOf('a'))
  for (let i = 0; i < 50; i++) await servers.settle(a.apply(`word ${i}`))
  a.snapshot().subscribe()
  servers.pass(100)
  const b = servers.restart('b', { ...optionsOf('b'), members: [] })
  a.change({ learners: ['b'] }).subscribe()
  servers.pass(1_000)
  expect(currentStatus(b).appliedIndex).toBe(currentStatus(a).appliedIndex)
  return { replayed: applied.b }
}

const last = (_: Words, word: string): Words => [word]
const padded = (words: Words, word: string): Words => [...words, word.repeat(50)]

it('a new member gets the snapshot if that is smaller than the history', async () => {
  expect((await join(last)).replayed).toBe(0)
  expect((await join(padded)).replayed).toBe(50)
  expect((await join(last, { snapshotTailBytes: 2 ** 24 })).replayed).toBe(50)
})

it('a slow machine gets a snapshot after a second of applying', async () => {
  const servers = new VirtualCluster<number, null, null>()
  onTestFinished(servers.stop)
  const { clock } = servers
  let spent = 0
  const scheduler = { now: () => clock.now() + spent, schedule: clock.schedule.bind(clock) }
  const machine = { initial: 0, apply: (n: number) => ((spent += 100), [n + 1, null] as const) }
  const a = servers.restart('a', { machine, scheduler, strict: false })
  const snapshotAfter = async (commands: number): Promise<number> => {
    for (let i = 0; i < commands; i++) await servers.settle(a.apply(null))
    servers.pass(100)
    return currentStatus(a).snapshotIndex
  }
  expect(await snapshotAfter(9)).toBe(0)
  expect(await snapshotAfter(1)).toBeGreaterThan(10)
})

it('a new member copies a database whose history has taken a second to apply', async () => {
  const servers = new Servers()
  const { clock } = servers
  let [spent, replayed] = [0, 0]
  const scheduler = { now: () => clock.now() + spent, schedule: clock.schedule.bind(clock) }
  const a = servers.add('a', { scheduler, shortcuts: true }).start(({ apply }) => ({
    apply: (entries, context) => ((spent += 100), apply(entries, context)),
  }))
  const snapshotAfter = async (commands: number): Promise<number> => {
    for (let i = 0; i < commands; i++) await a.append(['x'])
    await servers.advance(100)
    return currentStatus(a.node).snapshotIndex
  }
  expect(await snapshotAfter(9)).toBe(0)
  const first = await snapshotAfter(1)
  expect(first).toBeGreaterThan(10)
  expect(await snapshotAfter(20)).toBe(first)

  const b = servers.add('b', { members: [], shortcuts: true }).start(({ apply }) => ({
    apply: (entries, context) => ((replayed += entries.length), apply(entries, context)),
  }))
  a.node.change({ learners: ['b'] }).subscribe()
  await servers.advance(1_000)
  expect([b.list, replayed]).toEqual([a.list, 0])
})
