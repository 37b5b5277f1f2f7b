// Imports rows into a plain array as fast as it can, until it is refused or has enough, and takes a snapshot.
import { defineMachine, raft } from 'rxraft'
import { file } from 'rxraft/storage/file'

const ROWS = {
  'one field': (id: number) => ({ id }),
  'three fields': (id: number) => ({ id, email: `c${id}@example.com`, price: id / 4 }),
  'a short text': (id: number) => ({ id, text: Buffer.alloc(130, 'a').toString() }),
  'a fraction': (id: number) => id + 0.5,
}

export type Kind = keyof typeof ROWS

const [kind, directory] = [process.argv[2] as Kind, process.argv[3]!]
const enough = Number(process.argv[4] ?? Infinity)
const PAGE = kind === 'a fraction' ? 20_000 : 500

const machine = defineMachine({
  initial: [] as readonly unknown[][],
  commands: {
    add: {
      grows: true,
      apply: (pages, { from }: { from: number }) => [
        [...pages, Array.from({ length: PAGE }, (_, i) => ROWS[kind](from + i))],
        0,
      ],
    },
  },
})

const node = raft({ id: 'a', machine, storage: file(directory), proposeTimeout: 60_000 })
node.connect()

await node.ready()

let [rows, code]: [number, string?] = [0]
try {
  for (; rows < enough; rows += PAGE) await node.apply({ type: 'add', from: rows })
} catch (error) {
  code = (error as { code: string }).code
}
if (rows > 0) await node.promises.snapshot()
console.log(JSON.stringify({ rows, code }))
await node.stop()
