import assert from 'node:assert/strict'
import { combine, partsOf } from '../../../../node/main.ts'
import { collect, eachOf, numbered, Server, type Cases } from './support.ts'

const iterator = (items: number) => numbered(items).values()

const KEPT: Record<string, () => unknown> = {
  'a large table': () => numbered(2000),
  'an iterator of 1,000 items': () => iterator(1000),
}

const returning = (make: () => unknown) => ({ initial: 0, apply: () => [0, make()] as const })

const codeOf = (error: unknown): unknown => (error as { code?: unknown }).code

const itemsOf = (result: unknown): unknown[] => [...(result as Iterable<unknown>)]

/** Gives the consumer a position, and stops it. */
function pauseConsumer({ node }: Server, pass: () => void): void {
  const consuming = node.consume('mailer', () => {}, { after: 0, results: true }).subscribe()
  pass()
  consuming.unsubscribe()
}

/** Returns the results that the consumer gets, and the code of its error. */
function resumeConsumer(server: Server, node: Pick<Server['node'], 'consume'> = server.node) {
  const results: unknown[] = []
  const handled$ = node.consume('mailer', ({ result }) => results.push(result), {
    after: 0,
    results: true,
  })
  const handled = collect(handled$)
  server.pass(1_000)
  return { results, code: handled.map(codeOf).at(-1) }
}

export const resultCases: Cases = {
  ...eachOf(KEPT, 'a snapshot keeps %s for retries and consumers', (make) => {
    const server = new Server(returning(make))
    pauseConsumer(server, () => server.pass())
    const send = server.request(null)
    send()
    server.restore()
    const results = [send(), ...resumeConsumer(server).results]
    assert.deepEqual(results.map(itemsOf), [itemsOf(make()), itemsOf(make())])
  }),

  'a snapshot leaves out a longer iterator, which is reported'() {
    const server = new Server(returning(() => iterator(1001)))
    pauseConsumer(server, () => server.pass())
    const send = server.request(null)
    send()
    assert.deepEqual(itemsOf(send()), itemsOf(iterator(1001)))
    server.restore()
    assert.equal(codeOf(send()), 'session-expired')
    assert.deepEqual(resumeConsumer(server), { results: [], code: 'consumer-behind' })
  },

  'a consumer that is behind gets long iterators, which no parcel has'() {
    const server = new Server(returning(() => iterator(2000)))
    // The first waits from before the consumer, and the others fill a parcel.
    server.request('')()
    pauseConsumer(server, () => server.pass())
    for (let i = 0; i < 5; i++) server.request('x'.repeat(300_000))()
    server.last(server.node.snapshot())
    const { results } = resumeConsumer(server)
    assert.equal(results.filter((result) => itemsOf(result).length === 2000).length, 5)
  },

  'without a consumer, the outbox keeps few long iterators'() {
    const server = new Server(returning(() => iterator(1001)))
    for (let i = 0; i < 10; i++) server.request(null)()
    assert.equal(resumeConsumer(server).code, 'consumer-behind')
  },

  'the consumer of a part passes the results that a snapshot has left out of another'() {
    const machine = combine({ big: returning(() => iterator(1001)), small: returning(() => 'ok') })
    const server = new Server(machine)
    const part = () => partsOf(server.node as never, machine).small as never as Server['node']
    const consuming = part()
      .consume('mailer', () => {}, { after: 0, results: true })
      .subscribe()
    server.pass()
    consuming.unsubscribe()
    for (const name of ['big', 'small']) server.request([name, null])()
    server.restore()
    assert.deepEqual(resumeConsumer(server, part()), { results: ['ok'], code: undefined })
  },
}
