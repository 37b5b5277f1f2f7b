import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { run } from '../docs/run.ts'
import { compile } from '../../tools/rig/bundle.ts'
import { Folder } from './folder.ts'

const TOKEN = 'a-token-for-the-dashboard'
const headers = { authorization: `Bearer ${TOKEN}` }

it('replicas of a NestJS application share a counter and a cron job, through a kill and a SIGTERM', async () => {
  const folder = new Folder()
  onTestFinished(() => folder.close())
  const program = compile('spec/e2e/nestProcess.ts', { rxraft: 'dist' })
  const ports = await freePorts(6)
  const peers = ports.slice(3).map((port) => `127.0.0.1:${port}`)
  const start = (i: number) =>
    folder.start(`exec node '${program}'`, {
      DATA: `data/${i}`,
      DISCOVER: peers.join(','),
      BOOTSTRAP_UNTIL: '2999-01-01T00:00Z',
      LISTEN: peers[i]!,
      PORT: String(ports[i]),
      SECRET: 'a secret that the replicas share',
      RXRAFT_TOKEN: TOKEN,
      PLATFORM: i === 1 ? 'fastify' : 'express',
      CRON: '* * * * * *',
    })
  const ask = (i: number, path: string, init?: RequestInit) =>
    fetch(`http://127.0.0.1:${ports[i]}${path}`, init)
  const read = async (...request: Parameters<typeof ask>) => (await ask(...request)).text()

  const replicas = [start(0)]
  await folder.until(async () => (await ask(0, '/raft/healthz')).ok)
  expect((await ask(0, '/raft/readyz')).status).toBe(503)
  replicas.push(start(1), start(2))
  for (const i of [0, 1, 2]) await folder.until(async () => (await ask(i, '/raft/readyz')).ok)
  expect(await read(0, '/visits', { method: 'POST' })).toBe('1')
  expect(await read(1, '/visits')).toBe('1')
  for (const i of [1, 2]) expect(await read(i, '/raft/ui/')).toContain('<html')
  expect((await ask(2, '/raft/status')).status).toBe(401)

  const firings = () => replicas.flatMap(({ stdout }) => stdout.match(/report for [^Z]+/g) ?? [])
  const awaitFirings = async (more: number) => {
    const wanted = firings().length + more
    await folder.until(() => Promise.resolve(firings().length >= wanted))
  }
  await awaitFirings(2)

  const dashboard = await ask(0, '/raft/overview', { headers })
  expect(dashboard.headers.get('content-type')).toContain('text/event-stream')
  const closed = dashboard.text().catch(String)
  const live = await ask(0, '/visits/live')
  replicas[0]!.process.kill('SIGTERM')
  // The text rejects if the process ends before the response does.
  const [events] = await Promise.all([live.text(), closed, replicas[0]!.exited])
  expect(events).toContain('data: 1')
  expect(replicas[0]!.stdout).not.toContain('remains a voter')
  expect(await read(1, '/visits', { method: 'POST' })).toBe('2')
  await awaitFirings(1)
  expect(firings()).toEqual([...new Set(firings())])

  // A firing that the killed process has in hand runs again, so only the others count from here.
  replicas[0] = start(0)
  await folder.until(async () => (await ask(0, '/raft/readyz')).ok)
  replicas.pop()!.process.kill('SIGKILL')
  await awaitFirings(2)
  expect(await read(0, '/visits', { method: 'POST' })).toBe('3')
  expect(firings()).toEqual([...new Set(firings())])
})

const CONTEXT = `
import { Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { merge, Subject } from 'rxjs'
import { RAFT_NODE, RaftModule, Schedule } from 'rxraft/nest'
class Reports { send() {} }
Schedule('report', '0 3 * * *')(Reports.prototype, 'send', { value() {} })
const create = (options, providers) => {
  class App {}
  Module({ imports: [RaftModule.forRoot({ directory: 'data', ...options })], providers })(App)
  return NestFactory.createApplicationContext(App)
}
const app = await create({}, [Reports])
await app.get(RAFT_NODE).ready()
await app.close()
process.once('beforeExit', async () => {
  console.log('nothing runs')
  const failure = new Subject()
  const wrapTransport = (transport) => (outbound) => merge(transport(outbound), failure)
  const node = (await create({ wrapTransport }, [])).get(RAFT_NODE)
  node.leader$.subscribe({ error() {} })
  failure.error(new Error('the cable is cut'))
})`

it('a closed application lets its process end, and a failed node ends it', async () => {
  const { code, stdout, stderr } = await run(CONTEXT)
  expect(stdout).toContain('nothing runs')
  expect(stderr).toContain('the cable is cut')
  expect(code).toBe(1)
})
