// Compiles and runs docs/reference/recipes.md as an application of its reader.
import { once } from 'node:events'
import { cpSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { freePorts } from '../../tools/rig/ports.ts'
import { blocksOf, savedAs } from '../docs/blocks.ts'
import { Folder } from '../e2e/folder.ts'
import { emptyApplication } from '../e2e/installed.ts'
import { npm } from '../e2e/npm.ts'
import { prepareBadInputs } from '../e2e/recipes/badInputs.ts'
import { chatClient, whenConnected } from '../e2e/recipes/support.ts'
import { packed } from '../support/packed.ts'

const NEST = ['common', 'core', 'platform-express', 'platform-socket.io', 'websockets']
const PACKAGES = [
  ...NEST.map((name) => `@nestjs/${name}@12`),
  ...['reflect-metadata', 'express-session@1', 'express-rate-limit@8', 'socket.io-adapter@2'],
  ...['@types/node@20', '@types/express@5', '@types/express-session@1'],
]

const RECIPES = [
  ...['expiring', 'limitStore', 'liveRows', 'sessionStore'],
  ...['socketAdapter', 'socketGuard', 'socketLogout'],
]

const SCORES = `
  import { defineMachine } from 'rxraft'
  import { Table } from 'rxraft/table'
  export const scores = defineMachine({
    initial: Table.from([['red', 1]] as [string, number][]),
    commands: { reset: (teams) => [teams.with('red', 0), true] },
  })`

const MODULE = `
  import { Controller, Module, Param, Post, Session, Sse } from '@nestjs/common'
  import { SubscribeMessage, WebSocketGateway, WebSocketServer } from '@nestjs/websockets'
  import { map } from 'rxjs'
  import { partsOf } from 'rxraft'
  import { InjectNode, RaftModule, Schedule } from 'rxraft/nest'
  import type { ReplicaOf } from 'rxraft/replica'
  import type { Server } from 'socket.io'
  import { liveRows } from './liveRows.js'
  import { machine } from './machine.js'

  @Controller()
  class Pages {
    readonly watch
    constructor(@InjectNode() node: ReplicaOf<typeof machine>) {
      this.watch = liveRows(node, partsOf(node, machine).scores.state$)
    }
    @Post('login') login(@Session() session: { user?: string }) {
      session.user = 'ada'
      return 'welcome'
    }
    @Post('logout') logout(@Session() session: { destroy(done: unknown): void }) {
      return new Promise((resolve) => session.destroy(resolve))
    }
    @Sse('scores/:key') scores(@Param('key') key: string) {
      return this.watch(key).pipe(map((row) => ({ data: JSON.stringify(row) })))
    }
  }

  @WebSocketGateway()
  class Chat {
    @WebSocketServer() server!: Server
    @SubscribeMessage('say') say(socket: any, text: string) {
      this.server.emit('said', socket.request.session.user, text)
    }
    @Schedule('report', '* * * * * *') report() {
      console.log('fired')
    }
  }

  @WebSocketGateway({ namespace: 'staff' })
  class Staff {}

  const place = JSON.parse(process.env.PLACE!)
  const raft = RaftModule.forRoot({ machine, admin: { path: '/raft' }, ...(place as { directory: string }) })
  @Module({ imports: [raft], controllers: [Pages], providers: [Chat, Staff] })
  export class AppModule {}`

/** The options of a new project of NestJS. */
const compilerOptions = {
  module: 'nodenext',
  target: 'es2023',
  declaration: true,
  isolatedModules: true,
  emitDecoratorMetadata: true,
  experimentalDecorators: true,
  skipLibCheck: true,
  strict: true,
  types: ['node'],
}

it('the recipes run in three replicas of NestJS, as their page shows', async () => {
  const folder = new Folder()
  onTestFinished(() => folder.close())
  const app = emptyApplication(join(folder.path, 'app'))
  await npm(app, 'install', '--ignore-scripts', (await packed()).path, ...PACKAGES)
  for (const name of RECIPES)
    cpSync(join(app, `node_modules/rxraft/examples/recipes/${name}.ts`), join(app, `${name}.ts`))
  for (const block of blocksOf('docs/reference/recipes.md'))
    writeFileSync(join(app, savedAs(block)!), block.code)
  writeFileSync(join(app, 'scores.ts'), SCORES)
  writeFileSync(join(app, 'app.module.ts'), MODULE)
  writeFileSync(join(app, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
  await folder.run(`node ${resolve('node_modules/typescript/bin/tsc')} -p app`)

  const ports = await freePorts(6)
  const discover = ports.slice(3).map((port) => `127.0.0.1:${port}`)
  const secret = 'a secret that the replicas share'
  const replicas = discover.map((listen, i) =>
    folder.start('exec node app/main.js', {
      PLACE: JSON.stringify({
        directory: `data/${i}`,
        discover,
        listen,
        secret,
        bootstrap: { until: '2999-01-01' },
      }),
      PORT: String(ports[i]),
      COOKIE_SECRET: 'another secret',
    }),
  )
  const ask = (i: number, path: string, method = 'GET') =>
    fetch(`http://127.0.0.1:${ports[i]}${path}`, { method })
  for (const i of [0, 1, 2]) await folder.until(async () => (await ask(i, '/raft/readyz')).ok)

  const login = await ask(0, '/login', 'POST')
  expect([await login.text(), login.headers.get('x-ratelimit-remaining')]).toEqual(['welcome', '4'])
  const cookie = login.headers.get('set-cookie')!.split(';')[0]!
  const clients = [1, 2].map((i) => chatClient(ports[i]!, { cookie }))
  await whenConnected(...clients)
  clients[0]!.socket.emit('say', 'hello')
  for (const { heard } of clients) await expect.poll(() => heard).toEqual([['ada', 'hello']])
  await expect.poll(() => replicas.map(({ stdout }) => stdout).join()).toContain('fired')

  const staff = chatClient(ports[2]!, { cookie, path: '/staff' })
  await whenConnected(staff)
  clients.push(staff)
  for (const { socket } of clients) socket.io.reconnection(false)
  await fetch(`http://127.0.0.1:${ports[0]}/logout`, { method: 'POST', headers: { cookie } })
  await expect.poll(() => clients.filter(({ socket }) => socket.connected)).toEqual([])

  const live = await ask(1, '/scores/red')
  const silent = new WebSocket(`ws://127.0.0.1:${ports[1]}/socket.io/?EIO=4&transport=websocket`)
  onTestFinished(() => silent.terminate())
  await once(silent, 'open')
  silent.on('error', () => undefined).pause()
  const [events] = await Promise.all([live.text(), replicas[1]!.end('SIGTERM')])
  expect(events).toContain('data: 1')
  expect(replicas[1]!.output()).not.toMatch(/could not finish|ERROR/)

  const user = (await ask(0, '/login', 'POST')).headers.get('set-cookie')!.split(';')[0]!
  const withQuorum = await prepareBadInputs(ports[0]!, user)
  await withQuorum()
  const withoutQuorum = await prepareBadInputs(ports[0]!, user)
  await replicas[2]!.end()
  await withoutQuorum()
  const probe = await fetch(`http://127.0.0.1:${ports[0]}/raft/healthz`, { headers: { cookie } })
  expect(probe.status).toBe(200)
})

const GATEWAYS = `
  import { once } from 'node:events'
  import { Module } from '@nestjs/common'
  import { NestFactory } from '@nestjs/core'
  import { ExpressAdapter } from '@nestjs/platform-express'
  import { FastifyAdapter } from '@nestjs/platform-fastify'
  import { IoAdapter } from '@nestjs/platform-socket.io'
  import { WsAdapter } from '@nestjs/platform-ws'
  import { WebSocketGateway } from '@nestjs/websockets'
  import { RaftModule } from 'rxraft/nest'
  import { connect } from 'node:net'

  const [port, ownPort] = process.argv.slice(2).map(Number)
  for (const Http of [ExpressAdapter, FastifyAdapter])
    for (const Sockets of [IoAdapter, WsAdapter]) {
      class Shared {}
      class Own {}
      class App {}
      WebSocketGateway({ path: '/chat', addTrailingSlash: false })(Shared)
      WebSocketGateway(ownPort, { path: '/chat', addTrailingSlash: false })(Own)
      Module({ imports: [RaftModule.forTest({ leave: { timeout: 100 } })], providers: [Shared, Own] })(App)
      const app = await NestFactory.create(App, new Http(), { logger: false })
      app.useWebSocketAdapter(new Sockets(app))
      await app.listen(port, '127.0.0.1')
      // These clients answer nothing, and never close their half.
      const clients = [port, ownPort].flatMap((port) => [0, 1].map(() => connect({ port, host: '127.0.0.1', allowHalfOpen: true })))
      for (const [i, client] of clients.entries()) {
        client.on('error', () => {})
        client.write('GET /chat?EIO=4&transport=websocket HTTP/1.1\\r\\nHost: here\\r\\n')
        if (i % 2 === 0) continue
        client.write('Connection: Upgrade\\r\\nUpgrade: websocket\\r\\nSec-WebSocket-Version: 13\\r\\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\\r\\n\\r\\n')
        console.log(String(await once(client, 'data')).split('\\r')[0])
      }
      await app.close()
      for (const client of clients) client.destroy()
      console.log('closed')
    }`

it('silent clients of gateways do not hold up the close, on either server and on a port of their own', async () => {
  const folder = new Folder()
  onTestFinished(() => folder.close())
  const app = emptyApplication(join(folder.path, 'app'))
  const nest = [...NEST, 'platform-fastify', 'platform-ws'].map((name) => `@nestjs/${name}@12`)
  await npm(app, 'install', '--ignore-scripts', (await packed()).path, 'reflect-metadata', ...nest)
  writeFileSync(join(app, 'gateways.mjs'), GATEWAYS)
  const program = folder.start(`exec node app/gateways.mjs ${(await freePorts(2)).join(' ')}`)
  await program.exited
  const upgraded = 'HTTP/1.1 101 Switching Protocols\n'
  expect(program.output()).toBe(`${upgraded}${upgraded}closed\n`.repeat(4))
})
