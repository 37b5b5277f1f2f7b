// The law: each call refuses an option that it does not know, before it has any effect.
import { firstValueFrom, isObservable, NEVER, of } from 'rxjs'
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { combine, defineMachine, raft, raft$, restoreCluster, verifyBackup } from 'rxraft'
import type { PartContext } from 'rxraft'
import { admin } from 'rxraft/admin'
import { archive, backupsIn, folder, openArchive, replayArchive } from 'rxraft/archive'
import { connect } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { serveWebSockets } from 'rxraft/client/websocket'
import { coordinate, coordination, deleteSchedule, enqueue, setSchedule } from 'rxraft/coordination'
import { initialState } from 'rxraft/core'
import { connect as connectToStore } from 'rxraft/kv'
import { sqlite } from 'rxraft/machine/sqlite'
import { metrics } from 'rxraft/metrics'
import { propose, query } from 'rxraft/operators'
import { replica } from 'rxraft/replica'
import { file } from 'rxraft/storage/file'
import { memory } from 'rxraft/storage/memory'
import { Table } from 'rxraft/table'
import { cluster } from 'rxraft/testing'
import { startThread } from 'rxraft/thread'
import { network } from 'rxraft/transport/memory'
import { prober, tcp } from 'rxraft/transport/tcp'
import { withEntryLevel } from '../../lib/support/entryLevel.ts'
import { ALLOW_ALL } from '../support/allowAll.ts'

const machine = {
  initial: 0,
  apply: (n: number, by: number) => [n + by, n + by] as const,
  query: (n: number, _query: null) => n,
}
const listen = '127.0.0.1:0'
const peer = { id: 'a', cluster: 'shop', listen, peers: {} }
const servers = ['127.0.0.1:1']
const pem = { ca: '', cert: '', key: '' }
const target = folder('data/unused')

const node = raft({ id: 'a', machine, storage: memory() })
const jobNode = raft({ id: 'a', machine: combine(coordination), storage: memory() })
for (const it of [node, jobNode]) it.connect()
const coordinator = coordinate(jobNode)
const queue = coordinator.queue('mails')
afterAll(() => Promise.all([node.stop(), jobNode.stop()]))

/** Each gets the options to add. A refused call opens no file and no socket. */
const CALLS = {
  raft: (more) => raft({ id: 'a', machine, storage: memory(), ...more }),
  raft$: (more) => raft$({ id: 'a', machine, storage: memory(), ...more }),
  adaptiveTimeouts: (more) =>
    raft({ id: 'a', machine, adaptiveTimeouts: { atLeast: 100, ...more }, storage: memory() }),
  replica: (more) => replica({ machine, directory: 'data/unused', ...more }),
  startThread: (more) => startThread('/unused.js', more),
  initialState: (more) => initialState({ id: 'a', ...more }),
  cluster: (more) => cluster(3, more),
  network: (more) => network(more),
  defineMachine: (more) => defineMachine({ initial: 0, commands: {}, ...more }),
  combine: (more) => combine({ machine }, more),
  table: (more) => Table.empty(more),
  sqlite: (more) => sqlite('data/unused.db', { migrations: [], apply: () => 0, ...more }),
  file: (more) => file('data/unused', more),
  tcp: (more) => tcp({ ...peer, ...more }),
  prober: (more) => prober({ ...peer, ...more }),
  tls: (more) => tcp({ ...peer, tls: { ...pem, ...more } }),
  apply: (more) => node.apply(1, more),
  propose: (more) => node.propose(1, more),
  read: (more) => node.read(null, more),
  consistency: (more) => node.read(null, { consistency: { within: 5, ...more } }),
  follow: (more) => node.follow(more),
  consume: (more) => node.consume('mailer', () => undefined, { after: 0, ...more }),
  liveQuery: (more) => node.liveQuery(null, more as never),
  select: (more) => node.select(String, more as never),
  queue: (more) => Reflect.apply(coordinator.queue, undefined, ['mails', more]) as unknown,
  lock: (more) => Reflect.apply(coordinator.lock, undefined, ['x', more]) as unknown,
  stop: (more) => node.stop(more),
  'the operator propose': (more) => of(1).pipe(propose(node, more)),
  'the operator query': (more) => of(null).pipe(query(node, more)),
  metrics: (more) => metrics(node, more),
  admin: (more) => admin(node, more),
  serveClients: (more) =>
    serveClients(node, { allow: ALLOW_ALL, listen, cluster: 'shop', ...more }),
  serveWebSockets: (more) =>
    serveWebSockets(node, { allow: ALLOW_ALL, listen, cluster: 'shop', ...more }),
  https: (more) =>
    serveWebSockets(node, {
      allow: ALLOW_ALL,
      listen,
      cluster: 'shop',
      https: { cert: '', key: '', ...more },
    }),
  connect: (more) => connect({ servers, cluster: 'shop', ...more }),
  'connect of the store': (more) => connectToStore({ servers, ...more }),
  coordinate: (more) => coordinate(jobNode, more),
  add: (more) => queue.add(1, more),
  addAll: (more) => queue.addAll([{ value: 1, ...more }]),
  work: (more) => queue.work(() => 1, more),
  setSchedule: (more) => queue.setSchedule('x', '@daily', 1, more),
  interval: (more) => queue.setSchedule('x', { every: 5000, ...more }, 1),
  hold: (more) => coordinator.lock('x').hold(() => NEVER, more),
  restoreCluster: (more) => restoreCluster(file('data/unused'), { id: 'a', ...more } as never),
  verifyBackup: (more) => verifyBackup([] as never, more),
  archive: (more) => archive(node, target, more),
  backupsIn: (more) => backupsIn(target, more),
  openArchive: (more) => openArchive(target, { machine, ...more }),
  from: (more) => replayArchive(target, { machine, from: { index: 1, ...more } }),
} satisfies Record<string, (more: object) => unknown>

async function call(name: keyof typeof CALLS, more: object): Promise<unknown> {
  const result: unknown = CALLS[name](more)
  return await (isObservable(result) ? firstValueFrom(result) : result)
}

it.each(Object.keys(CALLS) as (keyof typeof CALLS)[])(
  '%s refuses an unknown option',
  async (name) => {
    await expect(call(name, { zebra: 1 })).rejects.toThrow('"zebra"')
    expect([await node.read(null), (await queue.counts()).waiting]).toEqual([0, 0])
  },
)

it.each<[keyof typeof CALLS, string, string]>([
  ['raft', 'electiontimeout', 'write electionTimeout'],
  ['raft', 'stroage', 'write storage'],
  ['raft', 'secret', 'give secret to tcp'],
  ['raft', 'tuned', 'write adaptiveTimeouts'],
  ['tcp', 'port', 'write listen'],
  ['tcp', 'strangers', 'write unknownPeers'],
  ['file', 'segment_size', 'write segmentSize'],
  ['cluster', 'crash', 'write crash$'],
  ['cluster', 'behavesLike', 'remove it'],
  ['combine', 'constructor', 'remove it, or write one of main, since, upgrades'],
  ['connect', 'timeoutMs', 'write timeout'],
  ['apply', 'timeOut', 'write timeout'],
  ['follow', 'from', 'write after'],
  ['serveClients', 'checkCommand', 'write allow'],
  ['serveWebSockets', 'checkQuestion', 'write allow'],
])('%s says what to do about %s', async (name, option, advice) => {
  const error = await call(name, { [option]: 1 }).catch((it: unknown) => it)
  expect(error).toMatchObject({
    name: 'ConfigError',
    message: expect.stringContaining(advice) as string,
  })
})

it('accepts an unknown option without a value', () => {
  expect(() => file('data/unused', { zebra: undefined } as object)).not.toThrow()
})

describe.each<[string, (context: PartContext, more: object) => unknown]>([
  ['enqueue', (context, more) => enqueue(context, 'q', 1, more)],
  ['setSchedule', (context, more) => setSchedule(context, 'q', 'x', '@daily', 1, more)],
  ['deleteSchedule', (context, more) => deleteSchedule(context, 'q', 'x', more)],
])('an unknown option of %s in a command', (_, use) => {
  function applyAt(level: number): Promise<unknown> {
    const app = defineMachine({
      initial: 0,
      commands: {
        go: (n, _: object, context) => {
          withEntryLevel(level, () => use(context, { zebra: 1 }))
          return [n + 1, 'done']
        },
      },
    })
    const node = raft({
      id: 'a',
      log: false,
      machine: combine({ app, ...coordination }, { main: 'app' }),
      storage: memory(),
    })
    node.connect()
    onTestFinished(() => node.stop())
    return node.apply({ type: 'go' })
  }

  it('fails that command', async () => {
    await expect(applyAt(8)).rejects.toThrow('"zebra"')
  })

  it('is ignored in an entry of level 7, as it was when that was written', async () => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined)
    onTestFinished(() => warn.mockRestore())
    expect(await applyAt(7)).toBe('done')
    expect(warn).toHaveBeenCalledWith(expect.stringContaining('"zebra"'))
  })
})
