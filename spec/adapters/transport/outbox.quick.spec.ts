import { expect, it } from 'vitest'
import { backoff } from '../../../adapters/net/backoff.ts'
import { limitNotices } from '../../../adapters/net/notices.ts'
import { bodyLength } from '../../../adapters/transport/codec.ts'
import { Outbox } from '../../../adapters/transport/tcp/outbox.ts'
import type { Envelope, Message } from '../../../lib/protocol/messages.ts'
import type { Notice } from '../../../lib/protocol/storage.ts'
import { bigAppend } from './messages.ts'
import { heartbeat } from './testPeer.ts'

const toB = (message: Message): Envelope => ({ from: 'a', to: 'b', message })

const push = (outbox: Outbox, envelope: Envelope, limit: number): number =>
  outbox.push(envelope, bodyLength(envelope.message), limit)

const drain = (outbox: Outbox): (Envelope | undefined)[] => {
  const messages: (Envelope | undefined)[] = []
  while (!outbox.isEmpty) messages.push(outbox.shift()?.envelope)
  return messages
}

it('an outbox returns messages in the order in which they were added, however many there are', () => {
  const outbox = new Outbox()
  const messages = Array.from({ length: 5_000 }, (_, i) => toB(heartbeat(i)))
  for (const message of messages.slice(0, 3_000)) push(outbox, message, Infinity)
  const first = Array.from({ length: 2_000 }, () => outbox.shift()?.envelope)
  for (const message of messages.slice(3_000)) push(outbox, message, Infinity)
  expect([...first, ...drain(outbox)]).toEqual(messages)
  expect([outbox.bytes, outbox.shift()]).toEqual([0, undefined])
})

it('an outbox drops the oldest messages beyond its limit, never the newest [F3]', () => {
  const outbox = new Outbox()
  const [first, second, third] = [1, 2, 3].map((index) => toB(bigAppend(1, 1_000, index)))
  expect(push(outbox, first!, 2_500)).toBe(0)
  expect(push(outbox, second!, 2_500)).toBe(0)
  expect(push(outbox, third!, 2_500)).toBe(1)
  expect(outbox.bytes).toBeLessThanOrEqual(2_500)
  expect(drain(outbox)).toEqual([second, third])
  expect(push(outbox, toB(bigAppend(1, 9_000)), 2_500)).toBe(0)
  expect(push(outbox, toB(heartbeat(1)), 2_500)).toBe(1)
  expect(drain(outbox)).toEqual([toB(heartbeat(1))])
})

it('the backoff doubles up to its maximum, and half of it is random [F6]', () => {
  const range = [50, 2_000] as const
  const longest = [1, 2, 3, 6, 7, 1_000].map((attempt) => backoff(attempt, range, () => 1))
  expect(longest).toEqual([50, 100, 200, 1_600, 2_000, 2_000])
  expect(backoff(3, range, () => 0)).toBe(100)
  expect(backoff(3, range, () => 0.5)).toBe(150)
})

it('notices with one code about one peer are limited to five a second, and then counted', () => {
  let now = 0
  const told: Notice[] = []
  const scheduler = { now: () => now, schedule: () => never() }
  const { report } = limitNotices((notice) => told.push(notice), scheduler)
  for (let i = 0; i < 12; i++) report('bad-frame', `number ${i}`, 'b')
  report('bad-frame', 'of another', 'c')
  report('queue-overflow', 'of another kind', 'b')
  now = 1_000
  report('bad-frame', 'a second later', 'b')
  expect(told.map(({ message }) => message)).toEqual([
    ...Array.from({ length: 5 }, (_, i) => `number ${i}`),
    'of another',
    'of another kind',
    'a second later (and 7 more like it)',
  ])
})

it('an unreachable peer is reported once, until there is other news of it', () => {
  const told: Notice[] = []
  const { report } = limitNotices((notice) => told.push(notice), {
    now: () => 0,
    schedule: () => never(),
  })
  report('peer-unreachable', 'refused', 'b')
  report('peer-unreachable', 'refused', 'b')
  report('peer-unreachable', 'refused', 'c')
  report('peer-unreachable', 'no route', 'b')
  report('peer-connected', 'connected', 'b')
  report('peer-unreachable', 'refused', 'b')
  expect(told.map(({ peer, message }) => `${peer} ${message}`)).toEqual([
    'b refused',
    'c refused',
    'b no route',
    'b connected',
    'b refused',
  ])
})

it('everything about a peer is reported again after the peer was forgotten', () => {
  const told: Notice[] = []
  const { report, forget } = limitNotices((notice) => told.push(notice), {
    now: () => 0,
    schedule: () => never(),
  })
  for (const peer of ['b', 'c']) {
    for (let i = 0; i < 9; i++) report('peer-refused', `number ${i}`, peer)
    report('peer-unreachable', 'refused', peer)
  }
  forget('b')
  for (const peer of ['b', 'c']) {
    report('peer-refused', 'again', peer)
    report('peer-unreachable', 'refused', peer)
  }
  expect(told.slice(12).map(({ peer, message }) => `${peer} ${message}`)).toEqual([
    'b again',
    'b refused',
    'c refused',
  ])
})

function never(): never {
  throw new Error('nothing is scheduled')
}
