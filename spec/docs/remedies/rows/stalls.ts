import {
  BehaviorSubject,
  concatMap,
  delayWhen,
  filter,
  identity,
  map,
  of,
  pipe,
  Subject,
  takeUntil,
  timer,
  type Observable,
} from 'rxjs'
import type { Storage } from 'rxraft'
import { decodeEnvelope, encodeEnvelope } from 'rxraft/core'
import { network } from 'rxraft/transport/memory'
import type { Envelope } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { expect } from 'vitest'
import { Pausable } from '../../../support/faulty/pausable.ts'
import { copy, type Remedy } from '../remedy.ts'
import { running, Servers } from '../servers.ts'

/** A disk that answers in order, each time after `wait$` emits. */
const waiting = (wait: () => Observable<unknown>): Storage =>
  pipe(
    memory(),
    concatMap((event) => of(event).pipe(delayWhen(wait))),
  )

/** A disk that answers only while `works$` is true. */
export function hangingDisk() {
  const works$ = new BehaviorSubject(true)
  return { works$, storage: waiting(() => works$.pipe(filter(identity))) }
}

/** Three servers whose leader's process can stand still. */
async function pausing(electionTimeout?: readonly [number, number]) {
  const s: Servers = new Servers('abc', () => ({ ...(electionTimeout && { electionTimeout }) }))
  const process = new Pausable(s.cluster.clock)
  s.start('a', { scheduler: process, turnScheduler: process })
  s.start('bc')
  await s.have(0)
  const { term } = s.status('a')
  const elects = async (pause: number): Promise<boolean> => {
    process.pause(pause)
    await s.pass(pause + 1_000)
    return s.status('b').term > term
  }
  return { s, elects }
}

export const stalls: Remedy[] = [
  {
    title: 'a pause causes no election once `electionTimeout` is above it, or unset',
    advice: {
      'notice event-loop-stalled': 'raise `electionTimeout` above that time',
      'trouble the leader changes often': 'unset, or above your longest pause',
    },
    async follow() {
      const { s, elects } = await pausing([150, 300])
      expect(await elects(600)).toBe(true)
      const pause = Number(copy(/stalled for (\d+) ms/, await s.logs('a', 'event-loop-stalled')))
      expect(await (await pausing([pause + 1, 2 * pause])).elects(600)).toBe(false)
      expect(await (await pausing()).elects(600)).toBe(false)
    },
  },
  {
    title: 'a server whose disk hung catches up when the disk works',
    advice: {
      'notice storage-stalled': 'check the disk',
      'trouble `/readyz` says `behind`': 'a faster disk',
    },
    async follow() {
      const { storage, works$ } = hangingDisk()
      const s = await running('abc', (id) => (id === 'c' ? { storage } : {}))
      works$.next(false)
      await s.apply('a')
      await s.logs('c', 'storage-stalled')
      works$.next(true)
      await s.have(2)
    },
  },
  {
    title:
      'a series of writes is quick after a transfer away from a slow disk, and with a faster disk',
    advice: { 'trouble writes are slow': ['local SSD', '`rxraft transfer` to a faster server'] },
    async follow() {
      const latency: Record<string, number> = { a: 0, b: 0, c: 0 }
      const s: Servers = new Servers('abc', (id) => ({
        // A leader may be this far ahead of its disk.
        maxUncommittedBytes: 1_024,
        machine: { initial: 0, apply: () => [0, 0] },
        storage: waiting(() => timer(latency[id]!, s.cluster.clock)),
      }))
      const writeTime = async (id: string): Promise<number> => {
        await s.pass(1_000)
        const start = s.cluster.clock.now()
        for (let i = 0; i < 5; i++) await s.apply(id, 'x'.repeat(1_024))
        return s.cluster.clock.now() - start
      }
      s.start('abc')
      await s.apply('a')
      latency['a'] = 120
      expect(await writeTime('a')).toBeGreaterThan(400)
      await s.done(s.node('a').transfer('b'))
      expect(await writeTime('b')).toBeLessThan(100)
      latency['a'] = 0
      await s.done(s.node('b').transfer('a'))
      expect(await writeTime('a')).toBeLessThan(100)
    },
  },
  {
    title: 'a server whose storage has completed works after a restart without the operator',
    advice: { 'notice adapter-ended': 'restart it, and look for `take` or `catchError`' },
    async follow() {
      const [storage, end$] = [memory(), new Subject<void>()]
      const s = await running('a', { storage: pipe(storage, takeUntil(end$)) })
      end$.next()
      await s.logs('a', 'adapter-ended')
      s.start('a', { storage })
      await s.have(1)
    },
  },
  {
    title: 'a transport that loses bytes in JSON works with the codec of envelopes',
    advice: { 'notice value-dropped': 'Send the bytes of `encodeEnvelope`' },
    async follow() {
      const s = new Servers('ab')
      const net = network({ scheduler: s.cluster.clock })
      const startWith = (carry: (envelope: Envelope) => unknown) => {
        const wire = map((envelope: Envelope) => carry(envelope) as Envelope)
        for (const id of 'ab') s.start(id, { transport: pipe(wire, net.join(id)) })
      }
      startWith((envelope) => JSON.parse(JSON.stringify(envelope)))
      await s.logs('b', 'value-dropped')
      startWith((envelope) => decodeEnvelope(encodeEnvelope(envelope)))
      await s.have(0)
    },
  },
  {
    title: 'a stop with a higher `timeout` finishes its work',
    advice: { 'notice stop-cut-short': 'raise `timeout`' },
    async follow() {
      const s = await running('a')
      const stop = async (timeout: number): Promise<boolean> => {
        let isDone = false
        s.node('a').onStop(() => timer(3_000, s.cluster.clock).pipe(map(() => (isDone = true))))
        await s.done(s.node('a').stop({ timeout }))
        return isDone
      }
      expect(await stop(1_000)).toBe(false)
      await s.logs('a', 'stop-cut-short')
      s.start('a')
      await s.have(1)
      expect([await stop(10_000), s.notices('a', 'stop-cut-short')]).toEqual([true, []])
    },
  },
]
