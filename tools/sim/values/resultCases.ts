import assert from 'node:assert/strict'
import { Table } from '../../../lib/table/index.ts'
import { combine, partsOf } from '../../../node/main.ts'
import { collect, countReads, eachOf, numbered, Server, type Cases } from './support.ts'

/** Makes a result with about this many rows. */
const RESULTS: Record<string, (rows: number) => unknown> = {
  'a table': numbered,
  'a table in a list': (rows) => ({ rooms: [numbered(rows)] }),
  'two tables': (rows) => [numbered(rows / 2), numbered(rows / 2)],
  'a table in a table': (rows) => Table.from([[1, { messages: numbered(rows - 1) }]]),
  'an iterator': (rows) => numbered(rows).values(),
}

const returning = (make: () => unknown) => ({ initial: 0, apply: () => [0, make()] as const })

const codeOf = (error: unknown): unknown => (error as { code?: unknown }).code

const comparable = (result: unknown): unknown =>
  Symbol.iterator in (result as object) ? [...(result as Iterable<unknown>)] : result

/** Gives the consumer a position, and stops it. */
function pauseConsumer({ node }: Server, pass: () => void): void {
  const consuming = node.consume('mailer', () => {}, { results: true }).subscribe()
  pass()
  consuming.unsubscribe()
}

/** Returns the results that the consumer gets, and the code of its error. */
function resumeConsumer(server: Server, node: Pick<Server['node'], 'consume'> = server.node) {
  const results: unknown[] = []
  const handled$ = node.consume('mailer', ({ result }) => results.push(result), { results: true })
  const handled = collect(handled$)
  server.pass(1_000)
  return { results, code: handled.map(codeOf).at(-1) }
}

export const resultCases: Cases = {
  ...eachOf(RESULTS, 'a snapshot keeps %s of 1,000 rows for retries and consumers', (make) => {
    const server = new Server(returning(() => make(1000)))
    pauseConsumer(server, () => server.pass())
    const send = server.request(null)
    send()
    server.restore()
    const expected = comparable(make(1000))
    const results = [send(), ...resumeConsumer(server).results]
    assert.deepEqual(results.map(comparable), [expected, expected])
  }),

  ...eachOf(RESULTS, 'a snapshot leaves out %s of more rows, which is reported', (make) => {
    const server = new Server(returning(() => make(1002)))
    pauseConsumer(server, () => server.pass())
    const send = server.request(null)
    send()
    assert.deepEqual(comparable(send()), comparable(make(1002)))
    server.restore()
    assert.equal(codeOf(send()), 'session-expired')
    assert.deepEqual(resumeConsumer(server), { results: [], code: 'consumer-behind' })
  }),

  'a consumer that is behind gets large tables, which no parcel and no snapshot has read'() {
    const table = numbered(2000)
    const server = new Server(returning(() => ({ table })))
    const reads = countReads(table)
    // The first waits from before the consumer, and the others fill a parcel.
    server.request('')()
    pauseConsumer(server, () => server.pass())
    for (let i = 0; i < 5; i++) server.request('x'.repeat(300_000))()
    server.last(server.node.snapshot())
    const { results } = resumeConsumer(server)
    assert.equal(results.filter((it) => (it as { table: unknown }).table === table).length, 5)
    assert.equal(reads.count, 0)
  },

  'without a consumer, the outbox keeps few large tables'() {
    const server = new Server(returning(() => numbered(1001)))
    for (let i = 0; i < 10; i++) server.request(null)()
    assert.equal(resumeConsumer(server).code, 'consumer-behind')
  },

  'the consumer of a part passes the results that a snapshot has left out of another'() {
    const machine = combine({ big: returning(() => numbered(1001)), small: returning(() => 'ok') })
    const server = new Server(machine)
    const part = () => partsOf(server.node as never, machine).small as never as Server['node']
    const consuming = part()
      .consume('mailer', () => {}, { results: true })
      .subscribe()
    server.pass()
    consuming.unsubscribe()
    for (const name of ['big', 'small']) server.request([name, null])()
    server.restore()
    assert.deepEqual(resumeConsumer(server, part()), { results: ['ok'], code: undefined })
  },
}
