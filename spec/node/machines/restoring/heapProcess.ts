// A server that obeys the lines of its input, and answers each with a number.
import { createInterface } from 'node:readline'
import { getHeapSpaceStatistics } from 'node:v8'
import { lastValueFrom } from 'rxjs'
import { raft } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { Table } from 'rxraft/table'
import { tcp } from 'rxraft/transport/tcp'

interface Row {
  readonly name: string
  readonly text: string
  readonly age: number
}

/** A `Map` is one piece of a snapshot. */
type Rows = Table<number, Row> | Map<number, Row>
/** With `true`, the handler makes the row. */
type Command = readonly [key: number, row?: Row | true][]

const { id, directory, peers, kind } = JSON.parse(process.argv[2]!) as {
  id: string
  directory: string
  peers: Record<string, string>
  kind: 'table' | 'map'
}

function apply(state: Rows, command: Command): [Rows, number] {
  let rows = state instanceof Map ? new Map(state) : state
  for (const [key, given] of command) {
    const row = given === true ? (JSON.parse(JSON.stringify(rowOf(key))) as Row) : given
    if (rows instanceof Map) rows.set(key, row!)
    else rows = row === undefined ? rows.without(key) : rows.with(key, row)
  }
  return [rows, rows.size]
}

const node = raft({
  id,
  members: id === 'a' ? ['a'] : [],
  machine: {
    initial: (kind === 'map' ? new Map() : Table.empty()) as Rows,
    apply,
    query: (rows: Rows, _: null) => rows.size,
  },
  storage: file(directory),
  transport: tcp({ id, cluster: 'heap', listen: peers[id]!, peers }),
  snapshotBytes: 2 ** 30,
  snapshotTailBytes: 0,
  maxInflightMessages: 1,
  proposeTimeout: Infinity,
  queryTimeout: Infinity,
})
// A view must not keep a state alive.
node.state$.subscribe()
let drops = 0
node.trace$.subscribe(
  (it) => (drops += Number(it.type === 'notice' && it.code === 'state-dropped')),
)
node.connect()

const rowOf = (key: number): Row => ({
  name: `name ${key}`,
  text: `${key}`.padEnd(400),
  age: key % 90,
})

async function write(from: number, to: number, step: number, row?: typeof rowOf) {
  for (let first = from; first < to; first += step) {
    const keys = Array.from({ length: Math.min(step, to - first) }, (_, i) => first + i)
    await node.apply(keys.map((key) => (row ? [key, row(key)] : [key])))
  }
  return node.read(null)
}

const ORDERS: Record<string, (...numbers: number[]) => unknown> = {
  put: (from, to) => write(from, to, kind === 'map' ? 2000 : 200, rowOf),
  delete: (from, to) => write(from, to, 200),
  // One batch of small commands.
  async make(count) {
    await node.ready()
    const commandOf = (n: number): Command =>
      Array.from({ length: 200 }, (_, i) => [200 * n + i, true])
    await Promise.all(Array.from({ length: count / 200 }, (_, n) => node.apply(commandOf(n))))
    return node.read(null)
  },
  size: () => node.read(null),
  drops: () => drops,
  snapshot: () => node.promises.snapshot(),
  admit: () => lastValueFrom(node.change({ learners: ['b'] })).then(() => 0),
  alive() {
    gc!()
    const lasting = getHeapSpaceStatistics().filter((it) => !it.space_name.startsWith('new_'))
    return lasting.reduce((sum, it) => sum + it.space_used_size, 0) / 2 ** 20
  },
}

for await (const line of createInterface({ input: process.stdin })) {
  const [order, ...numbers] = line.split(' ')
  console.log(await ORDERS[order!]!(...numbers.map(Number)))
}
