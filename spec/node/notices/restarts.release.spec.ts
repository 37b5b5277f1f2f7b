// A normal restart logs no warning: neither the server that restarts, nor its peers.
import { join } from 'node:path'
import { Subject } from 'rxjs'
import { combine, defineMachine, raft, type Notice } from 'rxraft'
import { levelOf } from 'rxraft/internal'
import { coordinate, coordination } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { replica } from 'rxraft/replica'
import { file } from 'rxraft/storage/file'
import { Table } from 'rxraft/table'
import { tcp } from 'rxraft/transport/tcp'
import { describe, expect, it } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { freePorts } from '../../../tools/rig/ports.ts'
import { Stores, success } from '../../docs/remedies/stores.ts'
import { kept, newDirectory, places, secret, withVoters } from '../../extensions/replica/support.ts'

type Log = (notice: Pick<Notice, 'code' | 'level' | 'message'>) => void

interface Server {
  /** Waits until the server is ready, and has written. */
  readonly use: () => Promise<unknown>
  readonly hasVoters: (count: number) => Promise<unknown>
  readonly stop: () => Promise<unknown>
}

/** Prepares the addresses and directories of `count` servers, and returns how to start one. */
type Setup = (count: number, log: Log) => Promise<(n: number) => Promise<Server>>

const BOOK = { type: 'book', seat: '1A' } as const

const seats = defineMachine({
  initial: Table.empty<string, string>(),
  commands: { book: (all, { seat }: { seat: string }) => [all.with(seat, 'ada'), 'booked'] },
})

const database = (directory: string) =>
  sqlite(join(directory, 'seats.db'), {
    migrations: ['create table seat (name text)'],
    commands: {
      book: (db, { seat }: { seat: string }) => void db.run('insert into seat values (?)', seat),
    },
  })

type Place = { directory: string; log: Log }
type Replica = Awaited<ReturnType<typeof replica<never, never, never>>>

const serverOf = (
  node: Pick<Replica, 'ready' | 'leave' | 'members$'>,
  write: () => Promise<unknown>,
): Server => ({
  use: () => node.ready().then(write),
  hasVoters: (count) => withVoters(node, count),
  stop: () => node.leave(),
})

async function tutorial(place: Place): Promise<Server> {
  const node = await kept(replica({ ...place, machine: seats }))
  node.consume('tickets', () => {}, { after: 0, results: true }).subscribe()
  node.select((all) => all.size).subscribe()
  return serverOf(node, () => node.apply(BOOK))
}

async function withCoordination(place: Place): Promise<Server> {
  const node = await kept(replica({ ...place, machine: combine(coordination) }))
  const coordinator = coordinate(node)
  const mails = coordinator.queue<string, string>('mails')
  mails.work(() => Promise.resolve('sent')).subscribe()
  const report = coordinator.schedule('report', '0 3 29 2 *')
  report.run(() => Promise.resolve()).subscribe()
  return serverOf(node, async () => mails.result(await mails.add('ada')))
}

async function withSqlite(place: Place): Promise<Server> {
  const node = await kept(replica({ ...place, machine: database(place.directory) }))
  return serverOf(node, () => node.apply(BOOK))
}

const discovering =
  (start: (place: Place) => Promise<Server>): Setup =>
  async (count, log) => {
    const all = count === 1 ? [{ directory: newDirectory() }] : await places(count)
    return (n) => start({ ...all[n]!, log })
  }

const onSameHost =
  (start: (place: Place) => Promise<Server>): Setup =>
  (_, log) => {
    const place = { directory: newDirectory(), sameHost: true, log }
    return Promise.resolve(() => start(place))
  }

const fixedMembers: Setup = async (count, log) => {
  const members = [...'abc'.slice(0, count)]
  const ports = await freePorts(count)
  const peers = Object.fromEntries(members.map((id, n) => [id, `127.0.0.1:${ports[n]}`]))
  const root = newDirectory()
  return async (n) => {
    const id = members[n]!
    const transport = tcp({ id, cluster: 'seats', listen: peers[id]!, peers, secret })
    const node = raft({
      id,
      members,
      machine: seats,
      storage: file(join(root, id)),
      transport,
      log,
    })
    node.connect()
    await kept(Promise.resolve(node))
    return {
      use: () => node.ready().then(() => node.apply(BOOK)),
      hasVoters: (voters) => withVoters(node, voters),
      stop: () => node.stop(),
    }
  }
}

const served =
  (flagsOf: (stores: Stores, ids: string) => string): Setup =>
  async (count, log) => {
    const stores = await Stores.open()
    const ids = 'abc'.slice(0, count)
    stores.onLine = log
    return async (n) => {
      const [id, stop$] = [ids[n]!, new Subject<void>()]
      await stores.start(id, flagsOf(stores, ids), { stop$ })
      return {
        use: () => success(stores.request(id, '/readyz')).then(() => stores.write(id)),
        hasVoters: () => success(stores.request(id, '/readyz')),
        stop: () => (stop$.next(), eventually(() => stores.hasCompleted(id), `${id} stops`)),
      }
    }
  }

const SETUPS: Record<string, Setup> = {
  'the tutorial': discovering(tutorial),
  'replicas with coordination': discovering(withCoordination),
  'replicas with SQLite': discovering(withSqlite),
  'the tutorial with sameHost': onSameHost(tutorial),
  'coordination with sameHost': onSameHost(withCoordination),
  'SQLite with sameHost': onSameHost(withSqlite),
  'raft() with fixed members': fixedMembers,
  'rxraft serve --member': served((stores, ids) => stores.members(ids)),
  'rxraft serve --discover': served(
    (stores, ids) => `${stores.discover(ids)} --voters ${ids.length}`,
  ),
}

interface Cluster {
  readonly stop: (n: number) => Promise<unknown>
  /** Resolves when they all serve, and all servers vote. */
  readonly start: (...ns: number[]) => Promise<unknown>
}

const ALL = [0, 1, 2]

const RESTARTS: Record<string, readonly [number, (cluster: Cluster) => Promise<unknown>]> = {
  'a single server': [1, ({ stop, start }) => stop(0).then(() => start(0))],
  'three, one after the other': [
    3,
    async ({ stop, start }) => {
      for (const n of ALL) await stop(n).then(() => start(n))
    },
  ],
  'three that stop at once': [
    3,
    ({ stop, start }) => Promise.all(ALL.map(stop)).then(() => start(...ALL)),
  ],
  'three that stop in turn, and start together': [
    3,
    async ({ stop, start }) => {
      for (const n of ALL) await stop(n)
      await start(...ALL)
    },
  ],
}

describe.each(Object.entries(SETUPS))('%s', (_, setup) => {
  it.each(Object.entries(RESTARTS))('logs no warning at a restart of %s', async (_, row) => {
    const [count, restart] = row
    const notices: Parameters<Log>[0][] = []
    const launch = await setup(count, (notice) => notices.push(notice))
    const servers: Server[] = []
    const stop = (n: number) => servers[n]!.stop()
    const start = async (...ns: number[]) => {
      await Promise.all(ns.map(async (n) => (servers[n] = await launch(n))))
      await Promise.all(servers.map((server) => server.hasVoters(count)))
      await Promise.all(servers.map((server) => server.use()))
    }
    await start(...ALL.slice(0, count))
    notices.length = 0
    await restart({ stop, start })
    const warnings = notices.filter((notice) => ['warn', 'error'].includes(levelOf(notice)))
    const texts = warnings.map(({ code, message }) => `${code}: ${message}`)
    expect(texts, texts.join('\n')).toEqual([])
    if (count > 1) expect(notices.map(({ code }) => code)).toContain('peer-connected')
  })
})
