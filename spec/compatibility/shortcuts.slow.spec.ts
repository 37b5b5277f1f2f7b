import { fileURLToPath, pathToFileURL } from 'node:url'
import { delay, firstValueFrom, pipe } from 'rxjs'
import { raft, type Machine } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { seeded } from 'rxraft/testing'
import { VirtualClock } from '../../tools/simulator/time/virtualClock.ts'
import { network } from 'rxraft/transport/memory'
import { expect, it, onTestFinished } from 'vitest'
import { latency } from '../../adapters/transport/memory.ts'
import { released } from '../../tools/rig/released.ts'

const library = fileURLToPath(new URL('../node/machines/facts/library.ts', import.meta.url))
const bundle = pathToFileURL(await released(library, '101af34')).href
const old = (await import(bundle)) as { readonly raft: typeof raft }

const [HOP_MS, DISK_MS] = [10, 3]

const machine: Machine<number, number, number, null, number> = {
  initial: 0,
  apply: (sum, by) => [sum + by, sum + by],
  query: (sum) => sum,
}

/** Returns the virtual ms of a write and of a read at the follower `b`. `a` leads. */
async function timesAtFollower(oldServers: string, shortcuts?: boolean) {
  const clock = new VirtualClock()
  const net = network({ scheduler: clock, link: () => latency(HOP_MS, clock) })
  const [a, b] = [...'abc'].map((id, i) => {
    const options = {
      ...{ id, members: [...'abc'], priorities: { a: 9 }, machine, random: seeded(i) },
      ...{ scheduler: clock, turnScheduler: clock, heartbeat: 5_000, log: false as const },
      electionTimeout: [15_000, 20_000] as const,
      proposeTimeout: Infinity,
      storage: pipe(delay(DISK_MS, clock), memory()) as ReturnType<typeof memory>,
      transport: net.join(id),
    }
    const node = oldServers.includes(id)
      ? old.raft(options)
      : raft({ ...options, ...(shortcuts && { shortcuts }) })
    const running = node.connect()
    onTestFinished(() => running.unsubscribe())
    return node
  })
  const timed = async (call: Promise<number>, expected: number): Promise<number> => {
    const begun = clock.now()
    let took: number | undefined
    const result = call.finally(() => (took = clock.now() - begun))
    for (let ms = 0; ms < 200; ms++) {
      clock.runUntil(begun + ms)
      await new Promise(setImmediate)
    }
    expect(await result).toBe(expected)
    return took!
  }
  clock.runUntil(21_000)
  await timed(b!.apply(1), 1)
  const write = await timed(b!.apply(1), 2)
  await timed(firstValueFrom(a!.query(null)), 2)
  return { write, read: await timed(firstValueFrom(b!.query(null)), 2) }
}

const AS_RELEASED = { write: 4 * HOP_MS + DISK_MS + 2, read: 4 * HOP_MS }

it('a call on a follower takes two hops', async () => {
  expect(await timesAtFollower('', true)).toEqual({ write: 2 * HOP_MS + DISK_MS, read: 2 * HOP_MS })
})

it('a node with a scheduler keeps the timing of 101af34', async () => {
  expect(await timesAtFollower('abc')).toEqual(AS_RELEASED)
  expect(await timesAtFollower('')).toEqual(AS_RELEASED)
})

it('a follower of 101af34 gets each commit at once from a new leader', async () => {
  expect(await timesAtFollower('b', true)).toEqual({
    write: 4 * HOP_MS + DISK_MS,
    read: 2 * HOP_MS,
  })
})

it('a new follower works with a leader of 101af34', async () => {
  expect(await timesAtFollower('a', true)).toEqual(AS_RELEASED)
})
