import { AsyncLocalStorage } from 'node:async_hooks'
import { concatMap, firstValueFrom, NEVER, noop, skip, timer } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { combine, partsOf } from '../../../node/main.ts'
import { append, Servers } from '../machines/durable/support.ts'
import { account, bank, brief, collect } from './support.ts'
import { raft } from '../../support/standIn.ts'
import { memory } from 'rxraft/storage/memory'

const REFUSED = { code: 'stopped', outcome: 'none' }

describe('a node that stops with a commit in hand', () => {
  it('serves the calls of a handler that awaits, and stores its position', async () => {
    const { servers, a, clock, write, notices } = bank()
    const results: unknown[] = []
    const handle = async (): Promise<void> => {
      await firstValueFrom(timer(20, clock))
      results.push(await a.apply(10), await firstValueFrom(a.query('digits')))
      await firstValueFrom(a.readIndex())
      results.push(await new Promise((applied, failed) => a.submit(100, { applied, failed })))
    }
    collect(a.consume('mailer', handle, { after: 0 }))
    const next = collect(servers.node('b').consume('mailer', noop, { after: 0 }), brief)
    write([1])
    await servers.settle(a.stop())
    servers.pass(100)
    expect(results).toEqual([11, { digits: 2 }, 111])
    expect(next).toEqual([10, 100])
    expect(notices.filter(({ level }) => level === 'warn')).toEqual([])
  })

  it('serves a handler that is an Observable, and refuses calls once it has ended', () => {
    const { a, clock, write, pass } = bank()
    const handle = () => timer(20, clock).pipe(concatMap(() => a.propose(10)))
    const later = collect(a.consume('mailer', handle, { after: 0 }), () => collect(a.propose(100)))
    write([1])
    void a.stop()
    pass()
    expect(later).toMatchObject([[REFUSED]])
  })

  it('refuses calls once the time for a handler that hangs is up', () => {
    const { servers, a, write, pass } = bank()
    collect(a.consume('mailer', () => NEVER, { after: 0 }))
    write([1])
    void a.stop({ timeout: 200 })
    pass(99)
    // The transfer hangs too, so the server still leads.
    servers.partition([['a'], ['b', 'c']])
    pass(2)
    expect(collect(a.query('digits', { consistency: 'stale' }))).toMatchObject([REFUSED])
  })

  it('serves the handler of a part that calls another part', async () => {
    const world = new Servers()
    const machine = combine({ left: account, right: account })
    const node = raft({
      id: 'a',
      machine,
      scheduler: world.clock,
      turnScheduler: world.clock,
      storage: memory(),
    })
    const { left, right } = partsOf(node, machine)
    const handle = () => timer(20, world.clock).pipe(concatMap(() => right.apply(7)))
    const seen = [
      collect(left.consume('mover', handle, { after: 0 }), brief),
      collect(right.state$),
    ]
    node.connect()
    await world.settle(left.apply(1))
    await world.settle(node.stop())
    expect(seen).toEqual([[1], [0, 7]])
  })

  it('serves the handler with a durable machine, which does not repeat the commit', async () => {
    const world = new Servers()
    const server = world.add().start()
    const { node } = server
    const handle = () => timer(20, world.clock).pipe(concatMap(() => node.apply(append('y'))))
    collect(node.consume('mailer', handle, { after: 0 }))
    await server.append('x')
    await world.settle(node.stop())
    const next = collect(server.start().node.consume('mailer', noop, { after: 0 }), brief)
    await world.advance(1000)
    expect(next).toEqual([append('y')])
  })
})

it('a node whose consumer is idle refuses new calls from the call of stop on', () => {
  const { a, write } = bank()
  collect(a.consume('mailer', noop, { after: 0 }))
  write([1])
  void a.stop()
  expect(collect(a.propose(1))).toMatchObject([REFUSED])
})

it('six orderly stops with a hanging commit in hand pause no consumer', async () => {
  const { servers, write, pass, restart } = bank()
  let worker = ''
  const consume = (id: string) =>
    collect(
      servers.node(id).consume('mailer', () => ((worker = id), new Promise(noop)), { after: 0 }),
    )
  servers.ids.forEach(consume)
  write([1])
  for (let stops = 0; stops < 6; stops++) {
    const id = worker
    await servers.settle(servers.node(id).stop({ timeout: 400 }))
    restart(id)
    consume(id)
    pass()
    expect(worker).not.toBe(id)
  }
  expect(servers.node('a').consumerStatus()).toMatchObject([{ state: 'running' }])
})

it('a skip ends the wait for a handler that hangs', () => {
  const { a, write, run } = bank()
  let hangsAt = 0
  const handle = ({ command, index }: { command: number; index: number }) =>
    command === 2 ? ((hangsAt = index), new Promise(noop)) : undefined
  const handled = collect(a.consume('webhooks', handle, { after: 0 }), brief)
  write([1, 2, 3])
  run(a.resumeConsumer('webhooks', { skip: hangsAt }))
  expect(handled).toEqual([1, 3])
})

it("handlers and subscribers never run in a caller's context", async () => {
  const tenant = new AsyncLocalStorage<string>()
  const node = raft({ id: 'a', machine: account, storage: memory() })
  tenant.run('start', () => node.connect())
  const seen = { handler: new Set(), commits: new Set() }
  const note = (who: keyof typeof seen) => () => void seen[who].add(tenant.getStore())
  const handled = tenant.run('mailer', () =>
    firstValueFrom(node.consume('mailer', note('handler'), { after: 0 }).pipe(skip(1))),
  )
  node.commits$.subscribe(note('commits'))
  await node.ready()
  for (const name of ['ada', 'bob']) await tenant.run(name, () => node.apply(1))
  await handled
  await node.stop()
  expect(seen).toEqual({ handler: new Set(['mailer']), commits: new Set(['start']) })
})
