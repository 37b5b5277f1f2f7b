import { delayWhen, firstValueFrom, from, Subject } from 'rxjs'
import { memory } from 'rxraft/storage/memory'
import { network, type Partition } from 'rxraft/transport/memory'
import { expect, onTestFinished, vi } from 'vitest'
import { cluster } from '../../../kv/cluster.ts'
import { leading, start, stopAll, type Reply, type Running } from '../../../kv/support.ts'
import { eventually } from '../../../../tools/rig/eventually.ts'
import { filling } from '../../../../tools/sim/filling.ts'
import type { Remedy } from '../remedy.ts'
import { refusal, success } from '../stores.ts'
import { hangingDisk } from './stalls.ts'

const KEY = { 'idempotency-key': 'one' }

/** A single server of the store whose disk hangs until `works$` is true. */
async function withDisk(options: Parameters<typeof leading>[0] = {}) {
  const { storage, works$ } = hangingDisk()
  const server = await leading({ ...options, storage })
  await success(() => server.put('first', ''))
  works$.next(false)
  return { server, works$ }
}

/** Asserts that a reply that has come already has this code. */
const was = async (code: string, reply: Promise<Reply>): Promise<Reply> => {
  expect((await reply).json).toMatchObject({ error: code })
  return refusal(code, () => reply)
}

const statusOf = ({ node }: Running) => firstValueFrom(node.status$)

const rows: Remedy[] = [
  {
    title: 'a write that timed out is applied once with the same `Idempotency-Key`',
    advice: { 'http timeout': 'Send the request again with the same Idempotency-Key' },
    async follow() {
      const { server, works$ } = await withDisk({ proposeTimeout: 100 })
      await was('timeout', server.put('x', 'once', KEY))
      works$.next(true)
      const { headers } = await success(() => server.put('x', 'once', KEY))
      expect(headers['idempotent-replayed']).toBe('true')
    },
  },
  {
    title: 'an overloaded server takes the writes one at a time',
    advice: {
      'http overloaded': 'Ask again after `Retry-After` seconds',
      'trouble writes fail under load': 'Send fewer at a time',
    },
    async follow() {
      const { server, works$ } = await withDisk({
        maxUncommittedBytes: 1_024,
        proposeTimeout: 45_000,
      })
      const put = () => server.put('x', 'x'.repeat(2_000))
      const many: Promise<Reply>[] = []
      let first: Reply | undefined
      await eventually(() => (many.push(put().then((reply) => (first ??= reply))), first))
      await was('overloaded', Promise.resolve(first!))
      works$.next(true)
      await Promise.all(many)
      for (let i = 0; i < 3; i++) expect((await put()).status).toBe(200)
    },
  },
  {
    title: 'a write is taken when the disk has space',
    advice: { 'http no-space': 'Free space: writes then continue without a restart' },
    async follow() {
      const isFull$ = new Subject<boolean>()
      const server = await leading({ storage: filling(memory(), isFull$) })
      isFull$.next(true)
      await was('no-space', server.put('x', ''))
      isFull$.next(false)
      await success(() => server.put('x', ''))
    },
  },
  {
    title: 'another server answers in place of a stopped one, and of a witness without a leader',
    advice: { 'http stopped': 'or ask another server', 'http no-state': 'or ask another server' },
    async follow() {
      const { server, leader } = await cluster('abc', '', { witnesses: ['c'] })
      const first = await leader()
      const other = server(first === server('a') ? 'b' : 'a')
      await success(() => first.put('x', 'kept'))
      await eventually(async () => (await other.ask('/kv/x?consistency=stale')).text === 'kept')
      first.life.unsubscribe()
      await refusal('stopped', () => first.put('x', ''))
      await success(() => other.put('y', ''))
      const lone = await start({
        ...{ id: 'w', members: ['a', 'b', 'w'], witnesses: ['w'], addresses: {} },
        ...{ storage: memory(), transport: network().join('w') },
      })
      await refusal('no-state', () => lone.ask('/kv/x?consistency=stale'))
      await success(() => other.ask('/kv/x?consistency=stale'))
    },
  },
  {
    title: 'a write whose leader died without an answer is sent again after a read',
    advice: { 'http unanswered': 'otherwise read the key first' },
    async follow() {
      const { leader, follower } = await cluster('abc', '', { isForwarding: true })
      const [first, other] = [await leader(), await follower()]
      await success(() => other.put('first', ''))
      first.server.prependOnceListener('request', first.stop)
      await was('unanswered', other.put('x', 'once'))
      await eventually(async () => (await other.ask('/kv/x')).status === 404)
      await success(() => other.put('x', 'once'))
    },
  },
  {
    title: 'a write that a snapshot has overtaken succeeds with the same `Idempotency-Key`',
    advice: { 'http overtaken': 'Send the request again with the same Idempotency-Key' },
    async follow() {
      const partitions$ = new Subject<Partition>()
      const options = { snapshotTailBytes: 0, proposeTimeout: 45_000, checkQuorum: false }
      const { server, leader } = await cluster('abc', '', options, { partitions$ })
      const first = await leader()
      await success(() => first.put('first', ''))
      partitions$.next([[first.node.id]])
      const overtaken = first.put('x', 'once', KEY)
      await eventually(async () => {
        const { lastIndex, commitIndex } = await statusOf(first)
        return lastIndex > commitIndex
      })
      const others = [...'abc'].map(server).filter((it) => it !== first)
      const next = await eventually(async () => {
        for (const it of others) if ((await statusOf(it)).role === 'leader') return it
        return undefined
      })
      for (const key of 'yz') await success(() => next.put(key, ''))
      await firstValueFrom(next.node.snapshot())
      partitions$.next(undefined)
      await was('overtaken', overtaken)
      await success(async () => (await leader()).put('x', 'once', KEY))
    },
  },
  {
    title: 'a write that others kept overtaking succeeds with a new `Idempotency-Key`',
    advice: { 'http contended': 'Try again, with a new `Idempotency-Key`' },
    async follow() {
      const { node, put } = await leading()
      await success(() => put('x', 'same'))
      // Another client writes the same value between each read and its write.
      const { query } = node
      const spy = vi
        .spyOn(node, 'query')
        .mockImplementation((...call) =>
          query(...call).pipe(delayWhen(() => from(put('x', 'same')))),
        )
      const swap = (key: string) =>
        put('x', 'new', { 'if-match': '"value:same"', 'idempotency-key': key })
      await was('contended', swap('one'))
      spy.mockRestore()
      expect((await swap('two')).status).toBe(200)
    },
  },
]

export const retries: Remedy[] = rows.map((row) => ({
  ...row,
  follow: () => (onTestFinished(stopAll), row.follow()),
}))
