import { context, createTraceState, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api'
import { lastValueFrom, NEVER } from 'rxjs'
import { combine, raft, type ApplyContext } from 'rxraft'
import { coordinate, coordination, enqueue } from 'rxraft/coordination'
import { contextOfTrace, currentTrace, jobTracer, traced } from 'rxraft/opentelemetry'
import { memory } from 'rxraft/storage/memory'
import { expect, it, onTestFinished } from 'vitest'
import { serverOf } from '../../../extensions/coordination/server/serve.ts'
import { createWorld, record } from '../coordination/world.ts'
import { startSdk } from './sdk.ts'

function start() {
  const sdk = startSdk()
  const world = createWorld({}, { tracer: jobTracer(sdk.options) })
  /** The names of a span and its ancestors, from the root on. */
  const pathOf = (name: string, at = 0): string[] => {
    const path = []
    for (let span = sdk.named(name)[at]; span !== undefined;) {
      path.unshift(span.name)
      const id = span.parentSpanContext?.spanId
      span = sdk.spans().find((other) => other.spanContext().spanId === id)
    }
    return path
  }
  return { ...sdk, ...world, pathOf }
}

it('jobs of one turn continue their own requests on another server, after a snapshot and a restart', async () => {
  const { a, on, servers, settle, flow, within, pathOf, named } = start()
  const mails = a.queue<string>('mails')
  await settle(Promise.all(['ada', 'bob'].map((to) => within(to, () => mails.add(to)))))
  await settle(lastValueFrom(servers.node('a').snapshot()))
  await settle(within('eve', () => mails.addAll([{ value: 'eve' }, { value: 'eve' }])))
  for (const id of servers.ids) servers.restart(id)
  const worker = await within('start', () => {
    const queue = on('c').queue<string>('mails')
    const send = async (to: string) => within(`smtp ${await Promise.resolve(to)}`, async () => {})
    return Promise.resolve(record(queue.work(({ value }) => send(value), { concurrency: 4 })))
  })
  await flow(1500)
  expect(worker.values.map(({ value }) => value)).toEqual(['ada', 'bob', 'eve', 'eve'])
  for (const to of ['ada', 'bob', 'eve'])
    expect(pathOf(`smtp ${to}`)).toEqual([to, 'send mails', 'process mails', `smtp ${to}`])
  expect(named('process mails')[0]).toMatchObject({
    kind: SpanKind.CONSUMER,
    attributes: { 'messaging.destination.name': 'mails', 'messaging.message.id': '1' },
  })
})

it('each attempt has a span, which ends with its error, its timeout or its worker', async () => {
  const { a, b, settle, flow, within, named, pathOf } = start()
  await settle(within('request', () => a.queue('q').add(1, { backoff: 1, attempts: 5 })))
  const handle = ({ attempt }: { attempt: number }) =>
    attempt === 1 ? Promise.reject(new RangeError('busy')) : NEVER
  const worker = record(b.queue('q').work(handle, { timeout: 500 }))
  await flow(900)
  worker.stop()
  const spans = named('process q')
  expect(spans.map(({ attributes: it }) => [it['rxraft.attempt'], it['error.type']])).toEqual([
    [1, 'RangeError'],
    [2, 'timeout'],
    [3, '_OTHER'],
  ])
  expect(spans[0]!.status).toEqual({ code: SpanStatusCode.ERROR, message: 'busy' })
  expect(pathOf('process q', 2)).toEqual(['request', 'send q', 'process q'])
})

it.each(['add', 'currentTrace'])(
  'a job that another one adds begins a trace of its own, with a link: %s',
  async (way) => {
    const { b, on, settle, flow, within, named, pathOf } = start()
    const [traced, plain] = [b.queue<number>('q'), on('b', {}).queue<number>('q')]
    const add = (n: number) =>
      way === 'add' ? traced.add(n) : plain.add(n, { trace: currentTrace() })
    record(traced.work(async ({ value }) => value < 3 && add(value + 1)))
    await settle(within('request', () => add(1)))
    await flow(200)
    const runs = named('process q')
    expect(runs.map((_, i) => pathOf('process q', i)[0])).toEqual([
      'request',
      'process q',
      'process q',
    ])
    const traces = [named('request')[0]!, ...runs].map((span) => span.spanContext().traceId)
    expect(new Set(traces).size).toBe(3)
    expect(runs.map(({ links }) => links[0]!.context.traceId)).toEqual(traces.slice(0, 3))
  },
)

it('processes with and without a tracer share a queue', async () => {
  const { a, on, settle, flow, within, pathOf } = start()
  await settle(on('b', {}).queue('plain').add('x'))
  await settle(a.queue('traced').add('y'))
  await within('start', () => Promise.resolve(record(a.queue('plain').work(() => 1))))
  const plain = on('b', {}).queue('traced')
  const worker = record(plain.work(({ value }) => value))
  await flow(100)
  expect(pathOf('process plain')).toEqual(['process plain'])
  expect(worker.values).toMatchObject([{ state: 'done', result: 'y' }])
})

it('a job of a request without a sample gets no span', async () => {
  const { a, b, settle, flow, spans } = start()
  const unsampled = contextOfTrace(`00-${'a'.repeat(32)}-${'b'.repeat(16)}-00`)
  await settle(context.with(unsampled, () => a.queue('q').add(1)))
  const worker = record(b.queue('q').work(() => currentTrace()))
  await flow(100)
  expect(worker.values[0]!.result).toMatch(/^00-a{32}-.{16}-00 rxraft=job$/)
  expect(spans()).toEqual([])
})

it('a trace keeps its state as text, and another text stands for no trace', () => {
  startSdk()
  const ids = { traceId: 'a'.repeat(32), spanId: 'b'.repeat(16), traceFlags: 1 }
  const span = { ...ids, traceState: createTraceState('one=a b,two=2') }
  const text = context.with(trace.setSpanContext(context.active(), span), currentTrace)
  const found = trace.getSpanContext(contextOfTrace(text))
  expect([found, found?.traceState?.serialize()]).toMatchObject([ids, 'one=a b,two=2'])
  expect([currentTrace(), trace.getSpan(contextOfTrace('junk'))]).toEqual([undefined, undefined])
})

it.each([false, true])(
  'the first job of a new cluster has its trace, also from a command: clock %s',
  async (clock) => {
    const { options, within, named } = startSdk()
    const shop = {
      initial: 0,
      clock,
      apply: (state: number, order: { trace: string | undefined }, context: ApplyContext) =>
        [state, enqueue(context, 'q', 'enqueued', { trace: order.trace })] as const,
    }
    const machine = combine({ shop, ...coordination }, { main: 'shop' })
    const node = traced(raft({ id: 'a', machine, log: false, storage: memory() }), options)
    node.connect()
    onTestFinished(() => node.stop())
    const queue = coordinate(node, { tracer: jobTracer(options) }).queue('q')
    await within('request', async () => {
      await queue.add('added')
      await node.apply({ trace: currentTrace() })
    })
    const worker = record(queue.work(({ trace }) => trace?.slice(3, 35)))
    const { traceId } = named('request')[0]!.spanContext()
    expect([await queue.result(1), await queue.result(2)]).toEqual([traceId, traceId])
    worker.stop()
  },
)

it('a traced node shares the coordination of its node', () => {
  const node = raft({ id: 'a', machine: combine(coordination), storage: memory() })
  expect(serverOf(traced(node))).toBe(serverOf(node))
})

it('refuses a trace that is no text, and a tracer that is none', async () => {
  const { a, on } = start()
  await expect(a.queue('q').add(1, { trace: {} as never })).rejects.toThrow('trace')
  expect(() => on('a', { tracer: jobTracer as never })).toThrow('the result of jobTracer()')
})
