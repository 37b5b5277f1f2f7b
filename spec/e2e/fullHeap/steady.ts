// A program of 0.7: rows without `grows` fill a share of the heap, and jobs come and go beside them.
import { getHeapSpaceStatistics } from 'node:v8'
import { concatMap, interval, lastValueFrom, take } from 'rxjs'
import { combine, defineMachine } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import { replica } from 'rxraft/replica'
import { Table } from 'rxraft/table'

const [directory, bytes] = [process.argv[2]!, Number(process.argv[3])]

const app = defineMachine({
  initial: Table.empty<number, object>(),
  commands: {
    insert: (rows, { added }: { added: object[] }) => [
      added.reduce<typeof rows>((all, row) => all.with(all.size, row), rows),
      undefined,
    ],
  },
})
const node = await replica({
  directory,
  machine: combine({ app, ...coordination }, { main: 'app' }),
  proposeTimeout: 120_000,
})
const mails = coordinate(node, { timeout: 120_000 }).queue<number>('mails')
mails.work(() => {}, { keep: 0 }).subscribe()
await mails.add(0)

function alive(): number {
  gc!()
  const old = getHeapSpaceStatistics().filter((it) => !it.space_name.startsWith('new_'))
  return old.reduce((sum, it) => sum + it.space_used_size, 0)
}

/** More than a row takes. */
const ROW_BYTES = 400
const row = (id: number) => ({ id, email: `${crypto.randomUUID()}@example.com`, state: 'open' })

// Smaller steps would be little but collections, for which V8 ends a process.
for (let left = bytes - alive(); left > bytes / 100; left = bytes - alive()) {
  for (let done = 0; done < left; done += 100 * ROW_BYTES)
    await node.apply({ type: 'insert', added: Array.from({ length: 100 }, (_, i) => row(i)) })
}

// Twice as long as a peak may last. Without a pace, the log of a fast host would fill the heap, in 0.7 too.
await lastValueFrom(
  interval(20).pipe(
    take(500),
    concatMap(() => mails.add(1)),
  ),
)
console.log(JSON.stringify(node.tools.memory()))
process.exit(0)
