/** A single server that keeps its whole log, and readers that begin far behind. */
import { join } from 'node:path'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { lastValueFrom, take } from 'rxjs'
import { raft, type FollowedCommit, type Reset, type RaftNode } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { runWorker } from '../harness/worker.ts'

type Node = RaftNode<number, null>
type Handle = (event: Reset<unknown> | FollowedCommit<number>) => unknown

const BATCH_SIZE = 5_000
const MEMORY_SAMPLES = 10
/** A snapshot would drop the start of the log, where each reader begins. */
const NO_SNAPSHOTS = { snapshotEntries: 100_000_000, snapshotBytes: 2 ** 30 }

const readers = {
  'for await': async (node: Node, count: number, handle: Handle) => {
    let left = count
    for await (const event of node.follow({ after: 0 })) {
      await handle(event)
      if (--left === 0) break
    }
  },
  consume: (node: Node, count: number, handle: Handle) =>
    lastValueFrom(node.consume(crypto.randomUUID(), handle, { after: 0 }).pipe(take(count))),
}

export interface Reading {
  readonly reader: keyof typeof readers
  readonly count: number
}

async function fill(node: Node, count: number): Promise<void> {
  for (let done = 0; done < count; done += BATCH_SIZE) {
    await new Promise<void>((settled, failed) => {
      let left = BATCH_SIZE
      const applied = (): unknown => --left === 0 && settled()
      for (let i = 0; i < BATCH_SIZE; i++) node.submit(1, { applied, failed })
    })
  }
}

/** The worst handler for the event loop: its promises never give way. */
async function time(node: Node, { reader, count }: Reading) {
  const delays = monitorEventLoopDelay({ resolution: 1 })
  delays.enable()
  // The monitor measures between two of its own ticks.
  await sleep(5)
  const began = performance.now()
  await readers[reader](node, count, ({ type }) =>
    type === 'commit' ? Promise.resolve() : Promise.reject(new Error('the log was compacted')),
  )
  const rate = count / ((performance.now() - began) / 1000)
  await sleep(5)
  delays.disable()
  return { rate, block: delays.max / 1e6 }
}

/** The most MB that a slow reader retains. A pass of its own, because collecting garbage blocks. */
async function memory(node: Node, { reader, count }: Reading): Promise<number> {
  const samples = [retained()]
  let handled = 0
  await readers[reader](node, count, () => {
    if (handled % (count / MEMORY_SAMPLES) === 0) samples.push(retained())
    return handled++ % 100 === 0 ? nextTurn() : undefined
  })
  return (Math.max(...samples) - samples[0]!) / 1e6
}

function retained(): number {
  for (let i = 0; i < 2; i++) globalThis.gc!()
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

runWorker(async ({ id, directory }) => {
  const machine = { initial: 0, apply: (sum: number, by: number) => [sum + by, null] as const }
  const node = raft({ id, machine, storage: file(join(directory, id)), ...NO_SNAPSHOTS })
  node.connect()
  await node.ready()
  return {
    leads: true,
    actions: {
      fill: (count) => fill(node, count as number),
      read: async (reading) => ({
        ...(await time(node, reading as Reading)),
        extra: await memory(node, reading as Reading),
      }),
    },
  }
})
