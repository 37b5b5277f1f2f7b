import { fileURLToPath, pathToFileURL } from 'node:url'
import type { RaftError } from 'rxraft'
import { connect } from 'rxraft/client'
import { coordinate, type Queue } from 'rxraft/coordination'
import {
  defer,
  EMPTY,
  firstValueFrom,
  lastValueFrom,
  of,
  repeat,
  ReplaySubject,
  timer,
  toArray,
} from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { record } from '../extensions/coordination/world.ts'
import { rxraft } from '../kv/rxraft.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { released } from '../../tools/rig/released.ts'
import * as today from './coordinationLibrary.ts'
import { Servers, statusOf, whenReady } from './servers.ts'

it('coordination waits until no member runs the first release, and then ignores such a server', async () => {
  const program = await released('kv/cli.ts')
  const servers = await Servers.create()
  onTestFinished(() => servers.close())
  const urls = servers.ids.map((id) => servers.start(id, { program }).http)
  const at = (id: string) => servers.running.get(id)!
  const cli = (id: string, ...args: string[]) => rxraft(...args, '--servers', at(id).http)
  const put = (value: string) =>
    eventually(async () => (await cli('a', 'put', 'key', value)).code === 0)
  const has = (id: string, value: string) =>
    eventually(
      async () => (await cli(id, 'get', 'key', '--stale')).out === value,
      `${value} at ${id}`,
    )
  await put('old')
  expect((await cli('a', 'queues')).err).toContain('the server runs version 0.1')

  const client = connect({
    cluster: 'rxraft',
    servers: urls.map((url) => `${url.replace('http', 'ws')}/clients`),
    WebSocket,
  })
  onTestFinished(() => client.close())
  const mails = coordinate(client, { timeout: 300, sessionTimeout: 30_000 }).queue<string>('mails')
  const add = (value: string) => mails.add(value, { once: value }).then(() => 'added', String)
  const addSays = (value: string, text: string) =>
    eventually(async () => (await add(value)).includes(text), text)
  await addSays('refused', '0.2 or later on every member')

  await Promise.all(servers.ids.map((id) => servers.stop(id, 'SIGTERM')))
  for (const id of 'ab') servers.start(id)
  await has('a', 'old')
  await addSays('refused', 'has not heard from c: start or remove c')

  // With these timeouts the old server does not become the leader.
  const old = { program, args: ['--election-timeout=60000-90000'] }
  servers.start('c', old)
  await addSays('refused', 'version 0.1 runs on c: upgrade c')
  expect((await cli('a', 'jobs', 'remove', 'mails', '1')).err).toContain('has no job 1')
  await put('mixed')
  await has('c', 'mixed')

  await servers.stop('c', 'SIGTERM')
  servers.start('c')
  await addSays('first', 'added')

  await servers.stop('c', 'SIGKILL')
  servers.start('c', old)
  await eventually(async () => (await servers.leader()).output().includes('c runs version 0.1'))
  await put('without c')
  expect((await statusOf(at('c')))!.commitIndex).toBeLessThan(
    (await statusOf(await servers.leader()))!.commitIndex,
  )
  await servers.stop('c', 'SIGKILL')

  // Once coordination is in use, a majority is enough, even after a restart from snapshots.
  await Promise.all(['a', 'b'].map((id) => servers.stop(id, 'SIGTERM')))
  for (const id of 'ab') servers.start(id)
  await addSays('second', 'added')
  expect(await firstValueFrom(mails.work(() => of('sent')))).toMatchObject({
    id: 1,
    value: 'first',
  })
})

const LIBRARY = fileURLToPath(new URL('./coordinationLibrary.ts', import.meta.url))

/** Starts three servers of 0.5, with clients of that release and of today's. */
async function clusterOf05() {
  const program = await released('kv/cli.ts', '0.5')
  const library = (await import(pathToFileURL(await released(LIBRARY, '0.5')).href)) as typeof today
  const servers = await Servers.create()
  onTestFinished(() => servers.close())
  const urls = servers.ids.map(
    (id) => `${servers.start(id, { program }).http.replace('http', 'ws')}/clients`,
  )
  await Promise.all([...servers.running.values()].map(whenReady))
  const open = ({ connect, coordinate }: typeof today, timeout: number) => {
    const client = connect({ cluster: 'rxraft', servers: urls, WebSocket })
    onTestFinished(() => client.close())
    return coordinate(client, { timeout, sessionTimeout: 60_000 })
  }
  const restart = async (id: string, release: '0.5' | 'today') => {
    await servers.stop(id, 'SIGTERM')
    return servers.start(id, release === '0.5' ? { program } : {})
  }
  return {
    servers,
    restart,
    old: open(library, 60_000),
    shop: open(today, 60_000),
    hasty: open(today, 500),
  }
}

/** Adds and runs jobs until `expectEachOnce`. */
function loadOn(queue: Queue<number>) {
  const ran: number[] = []
  let isOn = true
  const worker = record(queue.work(({ id }) => of(ran.push(id)), { concurrency: 4 }))
  const added = lastValueFrom(
    defer(() => queue.add(1)).pipe(repeat({ delay: () => (isOn ? timer(5) : EMPTY) }), toArray()),
  )
  // A test that fails earlier closes the client.
  added.catch(() => {})
  return {
    goesOn(): Promise<unknown> {
      const before = ran.length
      return eventually(() => ran.length > before + 20, 'more jobs to run')
    },
    async expectEachOnce(): Promise<void> {
      isOn = false
      const ids = await added
      await eventually(async () => (await queue.counts()).completed === ids.length)
      worker.stop()
      expect(ran.toSorted((a, b) => a - b)).toEqual(ids)
    },
  }
}

async function expectRefusals(queue: Queue<string>): Promise<void> {
  const calls = [
    () => queue.setSchedule('early', { every: 1000 }, 'early'),
    () => queue.runSchedule('early'),
    () => queue.deleteSchedule('early'),
    () => queue.setMaxRunning(1),
  ]
  await Promise.all(calls.map(expectRefusal))
}

/** A call without an answer of the cluster can only report its timeout. */
async function expectRefusal(call: () => Promise<unknown>): Promise<void> {
  const outcome = await eventually(() =>
    call().then(
      () => 'accepted',
      (error: RaftError) => error.code !== 'timeout' && error.message,
    ),
  )
  expect(outcome).toMatch(/0\.5 or earlier.*upgrade every member/)
}

it('a cluster of 0.5 upgrades under load, can go back until it uses schedules, and keeps its old workers', async () => {
  const { servers, restart, old, shop, hasty } = await clusterOf05()
  const reports = shop.queue<string>('reports')
  await old.queue('reports').addAll(Array.from({ length: 50 }, () => ({ value: 'waited' })))
  const load = loadOn(old.queue('load'))
  const deploy = async (ids: string, release: '0.5' | 'today') => {
    for (const id of ids) await whenReady(await restart(id, release)).then(() => load.goesOn())
  }
  await deploy('abc', 'today')
  await deploy('abc', '0.5')

  await expectRefusal(() => hasty.queue('reports').schedules())
  await expectRefusal(() => hasty.queue('reports').getSchedule('early'))
  for (const id of servers.ids) {
    await expectRefusals(hasty.queue('reports'))
    await deploy(id, 'today')
  }
  expect(await reports.schedules()).toEqual([])
  expect(await reports.counts()).not.toHaveProperty('maxRunning')

  await reports.setMaxRunning(2)
  await reports.setSchedule('often', { every: 1000 }, 'scheduled')
  const gate$ = new ReplaySubject<void>(1)
  const worker = record(old.queue('reports').work(() => firstValueFrom(gate$), { concurrency: 8 }))
  await eventually(async () => (await reports.counts()).running > 0)

  const stale = await restart('c', '0.5')
  expect((await stale.exited).code).toBeGreaterThan(0)
  expect(stale.output()).toContain('upgrade rxraft on this server')
  await load.goesOn()
  await deploy('c', 'today')

  expect(await reports.counts()).toMatchObject({ running: 2, completed: 0 })
  gate$.next()
  const done = (value: string) =>
    worker.values.filter((job) => job.value === value && job.state === 'done').length
  await eventually(() => done('waited') === 50 && done('scheduled') >= 2)
  worker.stop()
  await load.expectEachOnce()
  const urls = [...servers.running.values()].map(({ http }) => http).join()
  expect(await rxraft('compare', '--servers', urls)).toMatchObject({ code: 0 })
})
