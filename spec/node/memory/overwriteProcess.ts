// A server whose commands replace large rows. It obeys the lines of its input, and answers each with a line.
import { createInterface } from 'node:readline'
import { lastValueFrom } from 'rxjs'
import { defineMachine, raft, type RaftError } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { Table } from 'rxraft/table'
import { tcp } from 'rxraft/transport/tcp'

export interface Setup {
  readonly id: 'a' | 'b'
  readonly directory: string
  readonly peers: Readonly<Record<string, string>>
  readonly kind: 'table' | 'Map' | 'object'
  readonly grows: boolean
  readonly rowsPerCommand: number
}

type Rows = Table<number, string> | Map<number, string> | Record<number, string>

const { id, directory, peers, kind, grows, rowsPerCommand } = JSON.parse(process.argv[2]!) as Setup

/** Together they take 60 MB. */
const [ROWS, ROW_BYTES] = [1200, 50_000]

function withRow(rows: Rows, key: number, text: string): Rows {
  if (kind === 'table') return (rows as Table<number, string>).with(key, text)
  return rows instanceof Map ? new Map(rows).set(key, text) : { ...rows, [key]: text }
}

/** The handler makes the rows, so that commands are faster than any reader of the state. */
function apply(rows: Rows, { first, round }: { first: number; round: number }): [Rows, number] {
  for (let key = first; key < first + rowsPerCommand; key++)
    rows = withRow(rows, key, Buffer.alloc(ROW_BYTES, `${round} ${key} `).toString('latin1'))
  return [rows, round]
}

const lastRow = (rows: Rows): string =>
  kind === 'object'
    ? (rows as Record<number, string>)[ROWS - 1]!
    : (rows as Map<number, string>).get(ROWS - 1)!

const node = raft({
  id,
  members: id === 'a' ? ['a'] : [],
  machine: defineMachine({
    initial: { table: Table.empty(), Map: new Map(), object: {} }[kind] as Rows,
    commands: { set: { grows, apply } },
    queries: { round: (rows: Rows) => parseInt(lastRow(rows)) },
  }),
  storage: file(directory),
  transport: tcp({ id, cluster: 'overwrites', listen: peers[id]!, peers }),
  proposeTimeout: Infinity,
  queryTimeout: Infinity,
})
node.connect()

let round = 0
let reading: Promise<unknown>

async function readRest(backup: AsyncIterator<Uint8Array>): Promise<string> {
  while ((await backup.next()).done !== true);
  return 'whole'
}

const ORDERS: Record<string, () => unknown> = {
  async write() {
    round++
    const firsts = Array.from({ length: ROWS / rowsPerCommand }, (_, i) => i * rowsPerCommand)
    await Promise.all(firsts.map((first) => node.apply({ type: 'set', first, round })))
  },
  round: () => node.read({ type: 'round' }),
  admit: () =>
    node
      .ready()
      .then(() => lastValueFrom(node.change({ learners: ['b'] })))
      .then(() => 0),
  snapshot: () => void (reading = node.promises.snapshot().then(() => 'whole')),
  comparison: () => void (reading = node.promises.verify().then(() => 'whole')),
  // Its reader rests until the order `outcome`.
  async backup() {
    const backup = node.backup()[Symbol.asyncIterator]()
    for (let i = 0; i < 3; i++) await backup.next()
    ORDERS['outcome'] = () => readRest(backup).catch(({ code }: RaftError) => code)
  },
  outcome: () => reading,
}

for await (const order of createInterface({ input: process.stdin }))
  console.log(String(await ORDERS[order]!()))
