import { ignoreElements, map, merge, mergeMap, NEVER, tap, throwError, timer } from 'rxjs'
import { describe, expect, it } from 'vitest'
import type { Envelope } from '../../../../lib/protocol/messages.ts'
import type { Notice } from '../../../../lib/protocol/storage.ts'
import type { Step } from '../../../../lib/protocol/turn.ts'
import type { Transport } from '../../../../lib/types/adapterTypes.ts'
import { deliver } from '../../../../operators/engine/effects/deliver.ts'
import { marbles, stateWith, stepWith } from '../../support.ts'

const envelope = (from: string, to: string, round: number): Envelope => ({
  from,
  to,
  message: { type: 'heartbeatReply', term: 1, round },
})

const [a, b] = [envelope('a', 'b', 1), envelope('a', 'c', 1)]
const [x, y] = [envelope('b', 'a', 2), envelope('c', 'a', 3)]
const steps = { s: stepWith({ send: [a, b] }), t: stepWith() }
const receivedAt = (at: number, heard: Envelope) => ({ type: 'received', at, envelope: heard })

describe('deliver', () => {
  it('deliver turns received messages into events', () => {
    marbles(({ hot, cold, expectObservable, expectSubscriptions }, scheduler) => {
      const source = hot('   --s--------t----|', steps)
      const outbound = '     --(ab)----------|'
      const inbound$ = cold('------x---y------', { x, y })
      const result = '       ------x---y------'
      const subscriber = '   ^----------------!'
      const transport: Transport = (sent) => {
        expectObservable(sent).toBe(outbound, {
          a: { ...a, isLast: false },
          b: { ...b, isLast: true },
        })
        return merge(sent.pipe(ignoreElements()), inbound$)
      }
      const heard = { x: receivedAt(6, x), y: receivedAt(10, y) }
      expectObservable(source.pipe(deliver(transport, scheduler)), subscriber).toBe(result, heard)
      expectSubscriptions(inbound$.subscriptions).toBe(subscriber)
    })
  })

  it('deliver sends messages in the order of the steps', () => {
    const sent: Envelope[] = []
    const transport: Transport = (outbound) =>
      outbound.pipe(
        tap((message) => sent.push(message)),
        ignoreElements(),
      )
    const reply = stepWith({ send: [y, x] })
    marbles(({ hot }) =>
      hot('s-r-s', { ...steps, r: reply })
        .pipe(deliver(transport))
        .subscribe(),
    )
    expect(sent).toMatchObject([a, b, y, x, a, b])
  })

  it('deliver marks the last message of a step', () => {
    const marks: unknown[] = []
    const transport: Transport = (outbound) =>
      outbound.pipe(
        tap(({ isLast }) => marks.push(isLast)),
        ignoreElements(),
      )
    const state = stateWith()
    const real = { s: stepWith({ state, send: [a, b] }), t: stepWith({ state, send: [a] }) }
    marbles(({ hot }) => hot('s-t', real).pipe(deliver(transport)).subscribe())
    expect(marks).toEqual([false, true, true])
  })

  it.each([
    ['waits if the follower commits what it has forwarded', 'f-c', [true, false]],
    ['leaves at once if the follower cannot commit yet', 'f-a', [true, true]],
    ["leaves at once for another server's entries", 'f-c-c', [true, false, true]],
    ['holds back no command of the same step', 'f-b', [true, false, true]],
  ])('an acknowledgement %s', (_, diagram, expected) => {
    const marks: unknown[] = []
    const transport: Transport = (outbound) =>
      outbound.pipe(
        tap(({ isLast }) => marks.push(isLast)),
        ignoreElements(),
      )
    const state = stateWith()
    const entries = { term: 1, count: 1, bytes: new Uint8Array(4) }
    const numbers = { channel: 1, sequence: 0, lowest: 0, isRequest: false }
    const forward: Envelope = { ...a, message: { type: 'forward', ...numbers, ...entries } }
    const ack: Envelope = { ...a, message: { type: 'appended', term: 1, match: 1 } }
    const committed = [{ index: 1, kind: 'command' as const, ...entries }]
    const values = {
      f: stepWith({ state, send: [forward] }),
      a: stepWith({ state, send: [ack] }),
      c: stepWith({ state, send: [ack], committed }),
      b: stepWith({ state, send: [forward, ack], committed }),
    }
    marbles(({ hot }) => hot(diagram, values).pipe(deliver(transport)).subscribe())
    expect(marks).toEqual(expected)
  })

  it('deliver passes notices of the transport on, with their time', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const source = hot<Step>('-----')
      const result = '          --n--'
      const notice: Notice = {
        type: 'notice',
        source: 'transport',
        code: 'peer-connected',
        message: 'b is there',
        peer: 'b',
      }
      const transport: Transport = () => merge(timer(2).pipe(map(() => notice)), NEVER)
      const heard = { n: { ...notice, at: 2 } }
      expectObservable(source.pipe(deliver(transport, scheduler))).toBe(result, heard)
    })
  })

  it('deliver errors with the transport', () => {
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot('---s---', steps)
      const whole = '     ^--!'
      const result = '    ---#'
      const broken: Transport = mergeMap(() => throwError(() => new Error('network')))
      const error = new Error('network')
      expectObservable(source.pipe(deliver(broken))).toBe(result, undefined, error)
      expectSubscriptions(source.subscriptions).toBe(whole)
    })
  })

  it('deliver completes with the transport', () => {
    marbles(({ hot, expectObservable }) => {
      const source = hot('            ---s---', steps)
      const inbound$ = hot<Envelope>('----|')
      const result = '                ----|'
      expectObservable(source.pipe(deliver(() => inbound$))).toBe(result)
    })
  })

  it('unsubscribing deliver closes the transport', () => {
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot('   ---------', steps)
      const sockets$ = cold('---------')
      const subscriber = '   ^----!'
      const transport: Transport = () => sockets$.pipe(ignoreElements())
      expectObservable(source.pipe(deliver(transport)), subscriber).toBe('---------')
      expectSubscriptions(sockets$.subscriptions).toBe(subscriber)
    })
  })
})
