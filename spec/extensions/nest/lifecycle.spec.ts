import { Controller, Get, Global, Module, Sse, type MiddlewareConsumer } from '@nestjs/common'
import { ExpressAdapter } from '@nestjs/platform-express'
import { FastifyAdapter } from '@nestjs/platform-fastify'
import { firstValueFrom, map, NEVER, ReplaySubject, startWith } from 'rxjs'
import { Consumer, InjectNode, RaftModule, Worker, type RaftTestOptions } from 'rxraft/nest'
import { describe, expect, it, onTestFinished } from 'vitest'
import { compile, machine, start, type Node } from './apps.ts'

it('handlers run only while all providers are whole, and every hook can call the node', async () => {
  const events: string[] = []
  const stopping$ = new ReplaySubject<void>(1)
  class Hooks {
    constructor(@InjectNode() readonly node: Node) {}
    onModuleInit = () => this.note('init')
    onApplicationBootstrap = () => this.note('bootstrap')
    onModuleDestroy = () => this.note('destroy')
    beforeApplicationShutdown = () => this.note('before')
    onApplicationShutdown = () => this.note('shutdown')
    async note(event: string): Promise<void> {
      await this.node.apply({ type: 'add' })
      events.push(event)
    }
  }
  class Handlers extends Hooks {
    @Worker('mail')
    @Consumer('outbox')
    async handle(): Promise<void> {
      events.push('begin')
      await firstValueFrom(stopping$)
      await this.note('end')
    }
  }
  @Global()
  @Module({ providers: [Hooks] })
  class Database {}
  const imports = [Database, RaftModule.forTest({ machine })]
  const { module, node, coordinator } = await compile({ imports, providers: [Handlers] })
  node.onStop(() => stopping$.next())
  await coordinator.queue('mail').add(1)
  await module.init()
  await expect.poll(() => events.filter((event) => event === 'begin')).toHaveLength(2)
  await module.close()
  const order = ['init', 'bootstrap', 'begin', 'end', 'destroy', 'before', 'shutdown']
  expect(events).toEqual(order.flatMap((event) => [event, event]))
  await expect(node.ready()).rejects.toThrow('stopped')
})

it('a handler that hangs holds up the close only for `leave.timeout`', async () => {
  let signal: AbortSignal | undefined
  class Hanging {
    @Worker('mail')
    send(job: { signal: AbortSignal }) {
      signal = job.signal
      return NEVER
    }
  }
  const imports = [RaftModule.forTest({ leave: { timeout: 50 } })]
  const { module, coordinator } = await start({ imports, providers: [Hanging] })
  await coordinator.queue('mail').add(1)
  await expect.poll(() => signal).toBeDefined()
  await module.close()
  expect(signal?.aborted).toBe(true)
})

describe.each([
  ['Express', ExpressAdapter],
  ['Fastify', FastifyAdapter],
])('on %s', (_, Adapter) => {
  const token = 'a-token-for-the-dashboard'

  @Controller()
  class Pages {
    isAsked = false
    constructor(@InjectNode() readonly node: Node) {}
    @Sse('live')
    live() {
      return this.node.liveQuery({ type: 'sum' }).pipe(map((sum) => ({ data: String(sum) })))
    }
    @Sse('endless')
    endless() {
      return NEVER.pipe(startWith({ data: 'first' }))
    }
    /** Calls the node only once the server has begun to close. */
    @Get('slow')
    async slow(): Promise<number> {
      this.isAsked = true
      await this.whenClosing()
      return this.node.apply({ type: 'add' })
    }
    whenClosing = (): Promise<unknown> => Promise.resolve()
  }

  @Module({ controllers: [Pages] })
  class Site {
    configure(consumer: MiddlewareConsumer): void {
      const refuse = (_: unknown, response: { statusCode: number; end(): void }): void => {
        response.statusCode = 418
        response.end()
      }
      // Fastify runs its middleware before every plugin.
      if (Adapter === ExpressAdapter) consumer.apply(refuse).forRoutes('raft')
    }
  }

  async function listen(options: RaftTestOptions) {
    const { module } = await compile({
      imports: [Site, RaftModule.forTest({ machine, ...options })],
    })
    const app = module.createNestApplication(new Adapter())
    onTestFinished(() => app.close())
    await app.listen(0, '127.0.0.1')
    const url = await app.getUrl()
    return { app, ask: (path: string, init?: RequestInit) => fetch(url + path, init) }
  }

  it('admin() answers at its path, and reads a body', async () => {
    const { ask } = await listen({ admin: { path: '/raft', token } })
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
    expect((await ask('/raft/readyz')).status).toBe(200)
    expect((await ask('/raft/status')).status).toBe(401)
    expect(await (await ask('/raft/status', { headers })).json()).toMatchObject({ id: 'test' })
    const body = JSON.stringify({ to: 'nobody' })
    expect(await (await ask('/raft/transfer', { method: 'POST', headers, body })).text()).toContain(
      'nobody',
    )
  })

  it('the close finishes a request, and ends a live view', async () => {
    const { app, ask } = await listen({ leave: { timeout: 600_000 } })
    const pages = app.get(Pages)
    const server = app.getHttpServer() as { listening: boolean }
    pages.whenClosing = () => expect.poll(() => server.listening).toBe(false)
    const live = await ask('/live')
    const slow = ask('/slow').then((response) => response.text())
    await expect.poll(() => pages.isAsked).toBe(true)
    const [events, sum] = await Promise.all([live.text(), slow, app.close()])
    expect(events).toContain('data: 0')
    expect(sum).toBe('1')
  })

  it('the close cuts a response that never ends, when the time is up', async () => {
    const { app, ask } = await listen({ leave: { timeout: 50 } })
    const text = (await ask('/endless')).text().catch(() => 'cut')
    await app.close()
    expect(await text).toBe('cut')
  })
})
