// Fills a container to its limit, and prints the share of it that the process has at the peak of a snapshot.
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { reserveOf } from '../../../node/memory/census.ts'
import { FULL, gaugeOfProcess } from '../../../node/memory/gauge.ts'

const CONTAINER = 256 * 2 ** 20
const [count, textLength] = process.argv.slice(2).map(Number) as [number, number]
process.constrainedMemory = () => CONTAINER
const gauge = gaugeOfProcess()!

/** Includes garbage. */
function used(): number {
  const { heap, buffers, runtime } = gauge.read()
  return heap + buffers + runtime
}

const atLastRow: number[] = []
const lastRow = {
  get id() {
    atLastRow.push(used())
    return count
  },
}
const rowOf = (id: number) => ({ id, text: Buffer.alloc(textLength, `${id}`).toString() })
const rows = () => Array.from({ length: count }, (_, id) => (id < count - 1 ? rowOf(id) : lastRow))

const initial: object = {}
const node = raft({
  id: 'a',
  machine: { initial, apply: () => [rows(), 0] },
  storage: memory(),
  // By default, a command that takes a second causes a snapshot of its own.
  snapshotEntries: 1000,
})
node.connect()
await node.apply(null)

const limit = FULL.container * CONTAINER - reserveOf({ objects: count }, 'container')
gc!()
const ballast = Buffer.alloc(limit - used(), 1)
gc!()
atLastRow.length = 0
await node.promises.snapshot()
// The search for what a snapshot would lose, and the encoder's first pass.
console.log(JSON.stringify(atLastRow.slice(0, 2).map((bytes) => bytes / CONTAINER)))
ballast.fill(0)
await node.stop()
