// Imports rows into a plain array as fast as it can, and prints how that ends.
import { defineMachine, raft } from 'rxraft'
import { file } from 'rxraft/storage/file'

const ROWS = {
  'one field': (id: number) => ({ id }),
  'three fields': (id: number) => ({ id, email: `c${id}@example.com`, price: id / 4 }),
  'a short text': (id: number) => ({ id, text: Buffer.alloc(130, 'a').toString() }),
}

export type Kind = keyof typeof ROWS

const [kind, directory] = [process.argv[2] as Kind, process.argv[3]!]
const PAGE = 500

const machine = defineMachine({
  initial: [] as readonly object[][],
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

let rows = 0
try {
  for (; ; rows += PAGE) await node.apply({ type: 'add', from: rows })
} catch (error) {
  await node.promises.snapshot()
  console.log(JSON.stringify({ rows, code: (error as { code?: string }).code }))
}
await node.stop()
