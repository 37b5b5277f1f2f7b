// A consumer catches up on large results. Prints the most heap that they took while its handler ran.
import { randomBytes } from 'node:crypto'
import { firstValueFrom, skip } from 'rxjs'
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'

const [count, rows, textLength] = process.argv.slice(2).map(Number) as [number, number, number]
const text = randomBytes(textLength / 2)
const result = () => Array.from({ length: rows }, (_, id) => ({ id, text: text.toString('hex') }))
const machine = { initial: 0, apply: (sum: number, _: null) => [sum + 1, result()] as const }
const node = raft({ id: 'a', machine, storage: memory(), proposeTimeout: 120_000, log: false })
node.connect()

function liveHeap(): number {
  gc!()
  return process.memoryUsage().heapUsed
}

const consume = (handle: () => unknown, results: number) =>
  firstValueFrom(node.consume('mails', handle, { results: true, after: 0 }).pipe(skip(results - 1)))

await Promise.all([consume(liveHeap, 1), node.apply(null)])
const before = liveHeap()
for (let i = 0; i < count; i++) await node.apply(null)
const heaps: number[] = []
await consume(() => heaps.push(liveHeap()), count)
console.log(Math.max(...heaps) - before)
await node.stop({ snapshot: false })
