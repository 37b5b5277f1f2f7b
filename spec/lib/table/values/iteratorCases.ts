import assert from 'node:assert/strict'
import { Journal } from '../../../../node/machines/durable/journal.ts'
import { combine } from '../../../../node/main.ts'
import { collect, eachOf, numbered, Server, type Cases, type Numbered } from './support.ts'

type Items = IterableIterator<{ n: number }>

/** Makes a result with an iterator of the rows, and finds that iterator again. */
type Shape = readonly [make: (table: Numbered) => unknown, find: (result: never) => Items]

function* generate(table: Numbered) {
  for (const { n } of table.values()) yield { n }
}

const itself = (items: Items) => items

const SHAPES: Record<string, Shape> = {
  'the iterator of a table': [(table) => table.values(), itself],
  'the iterator of a Map': [(table) => new Map(table).values(), itself],
  'a generator': [generate, itself],
  'an iterator in an object and an array': [
    (table) => ({ lists: [0, table.values()] }),
    ({ lists }: { lists: Items[] }) => lists[1]!,
  ],
  'an iterator in a Map': [
    (table) => new Map([[1, table.values()]]),
    (map: Map<number, Items>) => map.get(1)!,
  ],
  'an iterator in an iterator': [
    (table) => [table.values()].values(),
    (outer: Iterable<Items>) => [...outer][0]!,
  ],
}

/** Behind more items than the search of each command looks at. */
const HIDDEN: Shape = [
  (table) => [...new Array<number>(20).fill(0), table.values()],
  (list: Items[]) => list[20]!,
]

function hiddenPlain(table: Numbered): unknown[] {
  const rows = table.values()
  const iterator = { next: () => rows.next(), [Symbol.iterator]: () => rows }
  return [...new Array<number>(20).fill(0), iterator]
}

const machineOf = (make: Shape[0]) => ({
  initial: numbered(1),
  apply(table: Numbered) {
    const next = table.with(table.size, { n: table.size })
    return [next, make(next)] as const
  },
  query: make,
})

/** Reads with `next`, which uses an iterator up. */
function drain(items: Items): string {
  let text = ''
  for (let step = items.next(); step.done !== true; step = items.next()) text += step.value.n
  return text
}

const spread = (items: Items): string => [...items].map(({ n }) => n).join('')

const codeOf = (error: unknown): unknown => (error as { code?: unknown }).code

function* endless() {
  for (;;) yield 0
}

const REFUSED: Record<string, [Shape[0], RegExp]> = {
  'an endless generator': [endless, /an iterator with over 2000000 items/],
  'an async generator': [async function* () {}, /an async iterator/],
  'an iterator in a Set': [(table) => new Set([table.values()]), /an iterator in a Set/],
  'a generator that throws': [
    function* (table) {
      yield table.get(NaN)
    },
    /NaN/,
  ],
}

export const iteratorCases: Cases = {
  ...eachOf({ ...SHAPES, 'a hidden iterator': HIDDEN }, 'a query returns %s', ([make, find]) => {
    for (const isPart of [false, true]) {
      const machine = machineOf(make)
      const server = new Server(isPart ? combine({ part: machine }) : machine)
      const [{ node }, query] = [server, isPart ? ['part', null] : null]
      const read = (result: unknown) => drain(find(result as never))
      const compared = new Set<string>()
      const isEqual = (a: unknown, b: unknown) => {
        const [before, after] = [read(a), read(b)]
        compared.add(before).add(after)
        return before === after
      }
      const views = [undefined, undefined, isEqual, isEqual].map((by) =>
        collect(node.liveQuery(query, by)),
      )
      const events = collect(node.follow({ query })) as unknown as { state: never }[]
      server.last(node.propose(query))
      for (const seen of views) assert.deepEqual(seen.map(read), ['0', '01'])
      assert.deepEqual([...compared], ['0', '01'])
      assert.deepEqual(
        [0, 1].map(() => spread(find(events[0]!.state))),
        ['0', '0'],
      )
      assert.equal(read(server.last(node.query(query))), '01')
    }
  }),

  'a live query emits no iterator whose items are the same'() {
    const server = new Server({ ...machineOf(generate), apply: (table: Numbered) => [table, 0] })
    const changeFirst = (items: unknown) => ([...(items as Items)][0]!.n += 1)
    const views = [0, 1].map(() => collect(server.node.liveQuery(null)))
    server.last(server.node.propose(null))
    assert.deepEqual(
      views.map((seen) => seen.map(changeFirst)),
      [[1], [1]],
    )
  },

  'a live query gives subscribers that share a result their own items'() {
    const server = new Server(machineOf(generate))
    const views = [0, 1].map(() => collect(server.node.liveQuery(null)))
    server.last(server.node.propose(null))
    assert.deepEqual(
      views.map((seen) => ([...(seen[1] as Items)][0]!.n += 1)),
      [1, 1],
    )
  },

  ...eachOf(REFUSED, 'a live query refuses %s', ([make, message]) => {
    const server = new Server(machineOf(make))
    assert.match((server.last(server.node.liveQuery(null)) as Error).message, message)
  }),

  'a read and a command take no more items than their caller'() {
    const server = new Server(machineOf(endless))
    for (const items of [server.last(server.node.query(null)), server.request(null)()])
      assert.deepEqual((items as Items).next(), { done: false, value: 0 })
  },

  ...eachOf(SHAPES, 'a retry of a command gets %s', ([make, find]) => {
    const server = new Server(machineOf(make))
    const send = server.request(null)
    assert.deepEqual(
      [send(), send()].map((result) => drain(find(result as never))),
      ['01', '01'],
    )
    server.restore()
    assert.equal(spread(find(send() as never)), '01')
  }),

  ...eachOf(SHAPES, 'each attempt of a consumer gets %s', ([make, find]) => {
    const server = new Server(machineOf(make))
    const seen: string[] = []
    const handle = ({ result }: { result: unknown }): void => {
      if (seen.push(drain(find(result as never))) === 1) throw new Error('once more')
    }
    collect(server.node.consume('mailer', handle, { after: 0, results: true }))
    server.pass()
    const applied = (result: unknown) => seen.push(drain(find(result as never)))
    assert.equal(drain(find(server.request(null)() as never)), '01')
    server.pass(1_000)
    // Without a request id, no session sees the result.
    server.node.submit(null, { applied, failed: assert.fail })
    server.pass()
    assert.deepEqual(seen, ['01', '01', '012', '012'])
  }),

  'a hidden iterator counts as a result that is not kept'() {
    const server = new Server(machineOf(HIDDEN[0]))
    const handled = collect(server.node.consume('mailer', () => {}, { after: 0, results: true }))
    server.pass()
    const send = server.request(null)
    assert.equal(drain(HIDDEN[1](send() as never)), '01')
    assert.deepEqual(
      [codeOf(send()), handled.map(codeOf)],
      ['session-expired', ['consumer-behind']],
    )
  },

  'a hidden iterator is in no row of a journal'() {
    const journal = new Journal([], Infinity)
    journal.finish({ index: 1, term: 1 })
    const batch = { index: 2, term: 1, kind: 'request', count: 0, bytes: new Uint8Array() } as const
    const result = HIDDEN[0](numbered(1))
    const results = [{ index: 2, term: 1, command: null, ok: true, result } as const]
    journal.add({ batch, results, entryResults: results })
    assert.deepEqual(
      journal.finish(batch).map(([key]) => key),
      ['checkpoint'],
    )
  },

  ...eachOf(
    { 'the iterator of a table': HIDDEN[0], 'an iterator that is a plain object': hiddenPlain },
    'no snapshot has %s that the quick search misses',
    (make) => {
      const server = new Server(machineOf(make))
      const send = server.request(null)
      send()
      server.restore()
      assert.equal(codeOf(send()), 'session-expired')
    },
  ),
}
