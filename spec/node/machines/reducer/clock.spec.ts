import { firstValueFrom, lastValueFrom } from 'rxjs'
import { combine, EntryFailed, randomAt, type Machine, type RaftOptions } from 'rxraft'
import { machineLaws, seeded } from 'rxraft/testing'
import { describe, expect, it, onTestFinished } from 'vitest'
import { VirtualCluster } from '../../../support/virtualCluster.ts'
import { cluster } from '../../../../extensions/testing/cluster.ts'

type Draw = readonly [now: number | undefined, chance: number | undefined]
type Draws = readonly Draw[]

const draws: Machine<Draws, null, Draw, null, Draws> = {
  initial: [],
  clock: true,
  apply(state, _, { now, random }) {
    const draw = [now, random?.()] as const
    return [[...state, draw], draw]
  },
  upgrade: (state, _, context) => [...state, [context?.now, context?.random?.()]],
  query: (state) => state,
}

class Servers extends VirtualCluster<Draws, null, Draw, null, Draws> {
  readonly random = seeded(1)
}

/** Returns a function that starts or restarts one server. */
function server(servers: Servers, id = 'a', members = [id]) {
  onTestFinished(() => servers.crash(id))
  return (options: Partial<RaftOptions<Draws, null, Draw, null, Draws>> = {}) =>
    servers.restart(id, {
      members,
      machine: draws,
      strict: true,
      random: servers.random,
      ...options,
    })
}

describe('a reducer with a clock', () => {
  machineLaws(it, draws, { commands: [null, null], queries: [null] })

  it('has the same time and chance in parts, upgrades, forwarded commands, snapshots and replays', async () => {
    const servers = new Servers()
    const machine = combine(
      { draws: { ...draws, version: 1 } },
      { main: 'draws', upgrades: { draws: [1] } },
    ) as unknown as typeof draws
    const starts = ['a', 'b', 'c'].map((id, _, ids) => server(servers, id, ids))
    const nodes = starts.map((start) => start({ machine, now: () => 500 }))
    const applyAll = () => servers.settle(Promise.all(nodes.map((node) => node.apply(null))))
    await applyAll()
    // The clock stands still, so the stamp of the next commands is in the snapshot.
    await servers.settle(firstValueFrom(nodes[0]!.snapshot()))
    await applyAll()
    const state = await servers.settle(firstValueFrom(nodes[1]!.query(null)))
    expect(state.map(([now]) => now)).toEqual(Array(7).fill(500))
    expect(new Set(state.map(([, chance]) => chance)).size).toBe(7)
    for (const start of starts) {
      expect(await servers.settle(firstValueFrom(start({ machine }).query(null)))).toEqual(state)
    }
  })

  it('has none in the entries before it, and keeps it in a replay without the option', async () => {
    const servers = new Servers()
    const start = server(servers)
    const without = { machine: { ...draws, clock: false } }
    await servers.settle(start(without).apply(null))
    const node = start({ now: () => 7 })
    await servers.advance(1_000)
    await servers.settle(node.apply(null))
    const last = start(without)
    await servers.settle(last.apply(null))
    const state = await servers.settle(firstValueFrom(last.query(null)))
    expect(state.map(([now]) => now)).toEqual([undefined, 7, undefined])
  })

  it('stands still for a small step back, and follows a large one', async () => {
    const servers = new Servers()
    let time = 0
    const node = server(servers)({ now: () => time })
    const seen = []
    for (time of [900_000, 899_000, 901_000, 5])
      seen.push((await servers.settle(node.apply(null)))[0])
    expect(seen).toEqual([900_000, 900_000, 901_000, 5])
  })

  it.each([0, 1])(
    'stands still when only a snapshot has the last time, after %i commands',
    async (count) => {
      const servers = new Servers()
      const start = server(servers)
      const first = start({ now: () => 9_000, snapshotTailBytes: 0 })
      await servers.settle(count === 0 ? first.ready() : first.apply(null).then(() => undefined))
      await servers.settle(firstValueFrom(first.snapshot()))
      const [now] = await servers.settle(start({ now: () => 8_000 }).apply(null))
      expect(now).toBe(9_000)
    },
  )

  it('follows the virtual time of a test cluster, at one entry for a batch', async () => {
    const servers = new Servers()
    const test = cluster({
      ids: ['a'],
      machine: draws,
      scheduler: servers.clock,
      turnScheduler: servers.clock,
    })
    const running = test.connect()
    onTestFinished(() => running.unsubscribe())
    const node = test.node('a')
    await servers.settle(node.apply(null))
    await servers.advance(10)
    const [{ lastIndex }, now] = [await firstValueFrom(node.status$), servers.clock.now()]
    const results = await servers.settle(
      Promise.all(Array.from({ length: 50 }, () => node.apply(null))),
    )
    expect(results.at(-1)![0]).toBe(now)
    expect(await firstValueFrom(node.status$)).toMatchObject({ lastIndex: lastIndex + 51 })
  })
})

it('randomAt is even over entries, and a part of the format', () => {
  const stamp = { now: 0, seed: '0123456789abcdef'.repeat(2) }
  const tenths = Array<number>(10).fill(0)
  for (let index = 1; index <= 10_000; index++) tenths[Math.floor(10 * randomAt(stamp, index)())]!++
  for (const count of tenths) expect(Math.abs(count - 1_000)).toBeLessThan(100)
  const random = randomAt(stamp, 2 ** 40 + 1)
  expect([random(), random()]).toMatchInlineSnapshot(`
    [
      0.6400819080160391,
      0.32486385354974634,
    ]
  `)
})

it("failEntries finds and fails a reducer's command and upgrade", async () => {
  const servers = new Servers()
  const start = server(servers)
  const machine = { ...draws, clock: false }
  const messages: string[] = []
  await servers.settle(
    start({ machine, failEntries: 'find', log: ({ message }) => messages.push(message) }).apply(
      null,
    ),
  )
  expect(messages).toContain('applying entry 3')
  const node = start({ machine: { ...machine, version: 1 }, failEntries: [3, 5] })
  await servers.settle(node.ready())
  await expect(servers.settle(lastValueFrom(node.upgrade()))).rejects.toHaveProperty(
    'cause',
    new EntryFailed(5),
  )
  expect(await servers.settle(firstValueFrom(node.query(null)))).toEqual([])
  expect(() => start({ failEntries: [0] })).toThrow('failEntries')
})
