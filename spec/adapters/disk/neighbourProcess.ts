// A node beside a neighbour that takes something away. Prints what it saw as JSON, and then has to end by itself.
import { closeSync, constants, open, openSync, readdirSync } from 'node:fs'
import threads from 'node:worker_threads'
import { backgroundThread } from '../../../adapters/disk/thread.ts'
import { file } from '../../../adapters/storage/file.ts'
import { raft } from '../../../node/main.ts'

const [directory, fifo, neighbour] = process.argv.slice(2) as [string, string, string]

/** Opening a FIFO blocks until its other end is opened. */
const blocked = [fifo, constants.O_RDONLY] as const
const unblock = (): void => closeSync(openSync(fifo, constants.O_WRONLY))
const ignore = (): void => {}
const { Worker } = threads
const replaceWorker = (create: () => unknown): void =>
  void Object.assign(threads, {
    Worker: new Proxy(Worker, { construct: () => create() as object }),
  })

const BEFORE_START: Record<string, () => void> = {
  'full pool': () => open(...blocked, ignore),
  'hanging snapshot': () => backgroundThread.call('open', blocked, ignore),
  'forbidden threads': () =>
    replaceWorker(() => {
      throw new Error('access denied')
    }),
  'threads that fail to start': () =>
    replaceWorker(() => new Worker('throw new Error("no descriptor")', { eval: true })),
}

let workers = 0
process.on('worker', () => workers++)
BEFORE_START[neighbour]?.()
const machine = {
  initial: 0,
  apply: (count: number, _: Uint8Array) => [count + 1, count + 1] as const,
}
const storages = Array.from({ length: neighbour === 'other nodes' ? 5 : 1 }, (_, i) =>
  file(`${directory}/${i}`, { segmentSize: 16 << 10 }),
)
const nodes = storages.map((storage) => raft({ id: 'a', machine, storage, log: false }))
for (const node of nodes) node.connect()
await Promise.all(nodes.map((node) => node.ready()))
let count = 0
for (let i = 0; i < 12; i++)
  for (const node of nodes) count = await node.apply(new Uint8Array(4_000))
const segments = readdirSync(`${directory}/0`).filter((name) => name.endsWith('.log')).length
if (neighbour === 'hanging snapshot') unblock()
await Promise.all(nodes.map((node) => node.promises.snapshot()))
const { usesThreadPool } = nodes[0]!.tools.describe()
await Promise.all(nodes.map((node) => node.stop()))
if (neighbour === 'full pool') unblock()
console.log(JSON.stringify({ count, segments, usesThreadPool, workers }))
