import type { Queue } from 'rxraft/coordination'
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
import { libraryOf, released } from '../../tools/rig/released.ts'
import { Servers, whenReady } from './servers.ts'
import * as today from '../../tools/rig/library.ts'

/** `held` is today's release, and keeps the way back. */
type Release = '0.9' | 'held' | 'today'

/** Starts three servers of 0.9, with clients of that release and of today's. */
async function clusterOf09() {
  const program = await released('kv/cli.ts')
  const library = await libraryOf()
  const servers = await Servers.create()
  onTestFinished(() => servers.close())
  const urls = servers.ids.map(
    (id) => `${servers.start(id, { program }).http.replace('http', 'ws')}/clients`,
  )
  await Promise.all([...servers.running.values()].map(whenReady))
  const open = ({ connect, coordinate }: typeof today) => {
    const client = connect({ cluster: 'rxraft', servers: urls, WebSocket })
    onTestFinished(() => client.close())
    return coordinate(client, { timeout: 60_000, sessionTimeout: 60_000 })
  }
  const startOf = { '0.9': { program }, held: { args: ['--hold-level'] }, today: {} }
  const restart = async (id: string, release: Release) => {
    await servers.stop(id, 'SIGTERM')
    return servers.start(id, startOf[release])
  }
  return {
    servers,
    restart,
    old: open(library),
    shop: open(today),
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

it('a cluster of 0.9 upgrades under load, goes back, and keeps its old workers', async () => {
  const { servers, restart, old, shop } = await clusterOf09()
  const reports = shop.queue<string>('reports')
  await old.queue('reports').addAll(Array.from({ length: 50 }, () => ({ value: 'waited' })))
  const load = loadOn(old.queue('load'))
  const deploy = async (ids: string, release: Release) => {
    for (const id of ids) await whenReady(await restart(id, release)).then(() => load.goesOn())
  }
  await deploy('abc', 'held')
  await deploy('abc', '0.9')
  await deploy('ab', 'today')

  await reports.setMaxRunning(2)
  await reports.setSchedule('often', { every: 1000 }, 'scheduled')
  const gate$ = new ReplaySubject<void>(1)
  const worker = record(old.queue('reports').work(() => firstValueFrom(gate$), { concurrency: 8 }))
  await eventually(async () => (await reports.counts()).running > 0)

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
