// Prints the most heap that a snapshot holds beside its state, as each walk arrives at the last row.
import { getHeapStatistics } from 'node:v8'
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'

const STATES = {
  'an array': (rows: object[]) => rows,
  'a Map': (rows: object[]) => new Map(rows.entries()),
  'a Set': (rows: object[]) => new Set(rows),
}

export type Kind = keyof typeof STATES

const [kind, count] = [process.argv[2] as Kind, Number(process.argv[3])]

function alive(): number {
  gc!()
  return getHeapStatistics().used_heap_size
}

const atLastRow: number[] = []
const lastRow = {
  get id() {
    atLastRow.push(alive())
    return count
  },
}
const rows = () => Array.from({ length: count }, (_, id) => (id < count - 1 ? { id } : lastRow))

const initial: object = {}
const node = raft({
  id: 'a',
  machine: { initial, apply: () => [STATES[kind](rows()), 0] },
  storage: memory(),
  // By default, a command that takes a second causes a snapshot of its own.
  snapshotEntries: 1000,
})
node.connect()
await node.apply(null)

// With room to spare, msgpackr would encode the state, and take more.
const ballast: unknown[] = []
while (alive() < 40 * 2 ** 20) ballast.push(Array.from({ length: 250_000 }))

const before = alive()
atLastRow.length = 0
await node.promises.snapshot()
console.log(JSON.stringify(atLastRow.map((bytes) => bytes - before)))
ballast.length = 0
await node.stop()
