import { once } from 'node:events'
import { Agent, createServer, get, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { concatMap, firstValueFrom, NEVER, noop, Subject, timer, VirtualTimeScheduler } from 'rxjs'
import { combine, raft } from 'rxraft'
import { admin } from 'rxraft/admin'
import { coordinate, coordination } from 'rxraft/coordination'
import { memory } from 'rxraft/storage/memory'
import { expect, it, onTestFinished, vi } from 'vitest'
import { account, bank, brief, collect } from '../streams/support.ts'

const REFUSED = { code: 'stopped', outcome: 'none' }

const cutShort = ({ notices }: ReturnType<typeof bank>) =>
  notices.filter(({ code }) => code === 'stop-cut-short').map(({ message }) => message)

it('a stop serves calls until its tasks have ended, also those that come late', async () => {
  const world = bank()
  const { servers, a, clock } = world
  const results: number[] = []
  const add = async (by: number): Promise<void> => {
    await firstValueFrom(timer(20, clock))
    results.push(await a.apply(by))
  }
  a.onStop(() => add(1).then(() => void a.onStop(() => add(10))))
  a.onStop(() => add(100)).unsubscribe()
  a.onStop(() => void a.stop())
  await servers.settle(a.stop())
  expect(results).toEqual([1, 11])
  expect(cutShort(world)).toEqual([])
})

it('a task that fails or hangs is reported, and the calls under way at its deadline still end', () => {
  const world = bank()
  const { servers, pass } = world
  const b = servers.node('b')
  let signal!: AbortSignal
  b.onStop((given) => ((signal = given), NEVER))
  b.onStop(() => JSON.parse('') as unknown)
  void b.stop({ timeout: 200 })
  pass(89)
  expect(signal.aborted).toBe(false)
  pass(10)
  const last = collect(b.query('digits'))
  pass(1)
  expect(collect(b.query('digits'))).toMatchObject([REFUSED])
  pass(100)
  expect([signal.aborted, last]).toEqual([true, [{ digits: 1 }]])
  expect(cutShort(world)).toEqual([
    expect.stringMatching(/could not finish the task `.*JSON.parse.*` of onStop: .*JSON/),
    expect.stringMatching(
      /could not finish the task `.*signal = given.*` of onStop: the time was up/,
    ),
  ])
})

it('a stop names the workers, locks and tasks that it could not finish', () => {
  const scheduler = new VirtualTimeScheduler()
  const messages: string[] = []
  const node = raft({
    id: 'a',
    machine: combine(coordination),
    scheduler,
    turnScheduler: scheduler,
    log: ({ message }) => messages.push(message),
    storage: memory(),
  })
  node.connect()
  const mails = coordinate(node).queue('mails')
  void mails.add('ada')
  mails.work(() => NEVER).subscribe({ error: noop })
  coordinate(node)
    .lock('report')
    .hold(() => NEVER)
    .subscribe({ error: noop })
  const flush = () => NEVER
  for (const task of [flush, flush]) node.onStop(task)
  scheduler.schedule(() => void node.stop({ timeout: 200 }), 3_000)
  scheduler.flush()
  expect(messages).toContain(
    'the node stops, but could not finish the jobs of "mails", the task `flush` of onStop (2 times), the holder of the lock "report": the time was up. If it awaits stop() or leave(), remove that await',
  )
})

it('a leader with long work lets the next one continue its consumer, after the commit in hand', () => {
  const { servers, a, clock, write, pass } = bank()
  const handle = () => timer(400, clock).pipe(concatMap(() => a.propose(10)))
  const handled = [
    collect(a.consume('mailer', handle, { after: 0 }), brief),
    collect(servers.node('b').consume('mailer', noop, { after: 0 }), brief),
  ]
  a.onStop(() => NEVER)
  write([1])
  void a.stop()
  pass(600)
  expect(handled).toEqual([[1], [10]])
})

it('a node that has ended waits for no task, and a task must be a function', async () => {
  const { a, crash } = bank()
  const task = vi.fn(() => NEVER)
  a.onStop(task)
  crash('a')
  expect(task).not.toHaveBeenCalled()
  expect(() => a.onStop({} as never)).toThrow(/onStop.*a function/)
  const node = raft({ id: 'a', machine: account, storage: memory() })
  node.onStop(task)
  await node.stop({ timeout: 2 ** 31 - 1 })
  expect(task).toHaveBeenCalledOnce()
})

it('a stop waits for a closing server and its kept connections, unready, and closes the port of admin last', async () => {
  const node = raft({ id: 'a', machine: account, storage: memory() })
  node.connect()
  const agent = new Agent({ keepAlive: true, maxSockets: 1 })
  onTestFinished(() => agent.destroy())
  const ask = async (server: { address(): unknown }, path = '/') => {
    const { port } = server.address() as AddressInfo
    const request = get({ host: '127.0.0.1', port, path, agent })
    const [response] = (await once(request, 'response')) as [IncomingMessage]
    return [response.statusCode, await text(response), response.headers.connection]
  }
  const go$ = new Subject<void>()
  const go = firstValueFrom(go$)
  const server = createServer((_, response) => {
    void go.then(() => node.apply(1)).then((sum) => response.end(String(sum)))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const address = server.address()
  const own = await admin(node).listen(0, '127.0.0.1')
  node.onStop(() => server.close())
  await node.ready()

  const responses = Promise.all([1, 2].map(() => ask({ address: () => address })))
  await once(server, 'request')
  const stopped = node.stop({ timeout: 100_000 })
  expect(await ask(own, '/readyz')).toEqual([
    503,
    expect.stringContaining('stopping'),
    'keep-alive',
  ])
  go$.next()
  expect(await responses).toEqual([
    [200, '1', 'keep-alive'],
    [200, '2', 'close'],
  ])
  await stopped
  expect(own.listening).toBe(false)
})

it('a node listens for signals only while it runs, and refuses a wrong `handleSignals`', () => {
  const count = () => process.listenerCount('SIGTERM') + process.listenerCount('SIGINT')
  const before = count()
  const node = raft({
    id: 'a',
    machine: account,
    handleSignals: true,
    log: false,
    storage: memory(),
  })
  expect(count()).toBe(before)
  const running = node.connect()
  expect(count()).toBe(before + 2)
  running.unsubscribe()
  node.connect()
  expect(count()).toBe(before)
  expect(() =>
    raft({ id: 'a', machine: account, handleSignals: 'yes' as never, storage: memory() }),
  ).toThrow(/handleSignals.*true, false or a function/)
})
