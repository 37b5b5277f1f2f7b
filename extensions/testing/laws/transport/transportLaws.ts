import { EMPTY, throwError } from 'rxjs'
import type { Envelope } from '../../../../lib/protocol/messages.ts'
import type { Identity, NodeId } from '../../../../lib/protocol/types.ts'
import type { Transport } from '../../../../lib/types/adapterTypes.ts'
import { bigAppend, sampleMessages } from './messages.ts'
import { meet, heartbeat, reach, roundsFrom, start, type TestPeer } from './testPeer.ts'
import { eventually } from '../eventually.ts'
import { refuseSurplus } from '../../arguments.ts'
import { assertEqual } from '../assertions.ts'
import { lawsOf, type JestTestFunction, type Law, type TestFunction } from '../law.ts'

/** Transports of the servers `a`, `b` and `c` on a network of their own. */
export type Join = (id: NodeId) => Transport

/**
 * Adds a test for each law of a transport. `make` returns a new network without faults. Each subscription to a
 * transport is a start of its server.
 *
 * ```ts
 * describe('my transport', () => transportLaws(it, () => {
 *   const bus = new EventEmitter()
 *   return (id) => myTransport(bus, id)
 * }))
 * ```
 */
export function transportLaws(
  test: TestFunction | JestTestFunction,
  make: () => Join | Promise<Join>,
): void {
  refuseSurplus('transportLaws', arguments.length, 2)
  const running: TestPeer[] = []
  const it = lawsOf(test, () => running.splice(0).forEach((peer) => peer.stop()))
  const run = (join: Join, id: NodeId, received?: OnReceived): TestPeer => {
    const peer = start(id, join(id), received)
    running.push(peer)
    return peer
  }
  const pair = async (): Promise<Pair> => {
    const join = await make()
    const [a, b] = [run(join, 'a'), run(join, 'b')]
    await meet(a, b)
    return { join, a, b }
  }
  deliveryLaws(it, pair, run)
  loadLaws(it, pair, run, make)
  absenceLaws(it, pair, run, make)
  lifecycleLaws(it, pair, run, make)
}

type OnReceived = (envelope: Envelope, peer: TestPeer) => void
type Run = (join: Join, id: NodeId, received?: OnReceived) => TestPeer
type Pair = { readonly join: Join; readonly a: TestPeer; readonly b: TestPeer }

function deliveryLaws(it: Law, pair: () => Promise<Pair>, run: Run): void {
  it('delivers every kind of message unchanged, in both directions', async () => {
    const { a, b } = await pair()
    const messages = [1, 300, 2 ** 32 + 1, 2 ** 52].flatMap(sampleMessages)
    a.send('b', ...messages)
    b.send('a', ...[...messages].reverse())
    await eventually(
      () => a.received.length >= messages.length && b.received.length >= messages.length,
      'all to arrive',
    )
    assertEqual(
      b.received,
      messages.map((message) => ({ from: 'a', to: 'b', message })),
    )
    assertEqual(
      a.received.map(({ message }) => message),
      [...messages].reverse(),
    )
  })

  it('delivers each message to its receiver, with its sender', async () => {
    const { join, a, b } = await pair()
    const c = run(join, 'c')
    await meet(a, c)
    await meet(b, c)
    for (const [from, round] of [
      [a, 1],
      [b, 2],
      [c, 3],
    ] as const) {
      for (const to of ['a', 'b', 'c']) from.send(to, heartbeat(round))
    }
    const received = (peer: TestPeer): string[] =>
      peer.received
        .map((envelope) => `${envelope.from} to ${envelope.to}: ${roundOf(envelope)}`)
        .sort()
    await eventually(() => [a, b, c].every((peer) => peer.received.length >= 2), 'all to arrive')
    assertEqual(received(a), ['b to a: 2', 'c to a: 3'])
    assertEqual(received(b), ['a to b: 1', 'c to b: 3'])
    assertEqual(received(c), ['a to c: 1', 'b to c: 2'])
  })
}

function loadLaws(
  it: Law,
  pair: () => Promise<Pair>,
  run: Run,
  make: () => Join | Promise<Join>,
): void {
  it('keeps the order of thousands of small messages from two senders', async () => {
    const { join, a, b } = await pair()
    const c = run(join, 'c')
    await meet(b, c)
    const rounds = Array.from({ length: 5_000 }, (_, i) => i + 1)
    for (const round of rounds) {
      a.send('b', heartbeat(round))
      c.send('b', heartbeat(round))
    }
    await eventually(() => b.received.length >= 10_000, 'all to arrive', {
      instead: () => b.received.length,
    })
    assertEqual(roundsFrom(b, 'a'), rounds)
    assertEqual(roundsFrom(b, 'c'), rounds)
  })

  it('delivers a message of one mebibyte between small ones', async () => {
    const { a, b } = await pair()
    const large = bigAppend(16, 64 * 1024)
    a.send('b', heartbeat(1), large, heartbeat(2))
    await eventually(() => b.received.length >= 3, 'all to arrive')
    assertEqual(
      b.received.map(({ message }) => message.type),
      ['heartbeat', 'append', 'heartbeat'],
    )
    const [batch] = (b.received[1]!.message as typeof large).batches
    assertEqual(Buffer.compare(batch!.bytes, large.batches[0]!.bytes), 0)
  })

  it('delivers with each message the identity that its sender had then', async () => {
    const { a, b } = await pair()
    const identities = [none, { id: ID, isConfirmed: false }, { id: ID, isConfirmed: true }]
    a.send('b', heartbeat(1))
    identities.forEach((identity, i) => {
      a.post({ from: 'a', to: 'b', identity, message: heartbeat(10 + i) })
      a.post({ from: 'a', to: 'b', identity, message: heartbeat(20 + i) })
    })
    await eventually(() => roundsFrom(b, 'a').length >= 7, 'all to arrive')
    const heartbeats = b.received.filter(({ message }) => message.type === 'heartbeat')
    const [first, ...others] = heartbeats
    assertEqual(first, { from: 'a', to: 'b', message: heartbeat(1) })
    assertEqual(
      others.map(({ identity }) => identity),
      identities.flatMap((identity) => [identity, identity]),
    )
  })

  it('handles thousands of replies that are sent during a delivery, without a stack overflow', async () => {
    const join = await make()
    const bounce: OnReceived = ({ from, message }, peer) => {
      if (message.type === 'heartbeat' && message.round < 4_000) {
        peer.send(from, heartbeat(message.round + 1))
      }
    }
    const a = run(join, 'a', bounce)
    const b = run(join, 'b', bounce)
    await meet(a, b)
    a.send('b', heartbeat(1))
    const last = (): number => roundsFrom(b, 'a').at(-1) ?? 0
    await eventually(() => last() >= 3_999, 'the last round', { instead: last })
    assertEqual([a.error, b.error], [undefined, undefined])
  })
}

function absenceLaws(
  it: Law,
  pair: () => Promise<Pair>,
  run: Run,
  make: () => Join | Promise<Join>,
): void {
  it('keeps running without a peer, and finds it when it starts', async () => {
    const join = await make()
    const a = run(join, 'a')
    a.send('b', heartbeat(1))
    a.send('c', heartbeat(1))
    const b = run(join, 'b')
    await meet(a, b)
    assertEqual(a.error, undefined)
  })

  it('finds a restarted server, which finds the others', async () => {
    const { join, a, b } = await pair()
    b.stop()
    a.send('b', heartbeat(1))
    await meet(a, run(join, 'b'))
    a.stop()
    assertEqual(a.error, undefined)
  })

  it('delivers nothing to a restarted server that was sent before its restart [F1]', async () => {
    const { join, a, b } = await pair()
    for (let round = 1; round <= 1_000; round++) a.send('b', heartbeat(round))
    b.stop()
    const again = run(join, 'b')
    await eventually(() => {
      a.send('b', heartbeat(2_000))
      return again.received.length > 0
    }, 'b to be reached')
    await reach(again, a)
    assertEqual(
      roundsFrom(again, 'a').filter((round) => round !== 2_000),
      [],
    )
  })

  it('drops messages to unknown servers and to itself, and no others', async () => {
    const { a, b } = await pair()
    a.send('nobody', heartbeat(1))
    a.send('__proto__', heartbeat(1))
    a.send('a', heartbeat(1))
    a.send('b', heartbeat(2))
    await eventually(() => b.received.length > 0, 'b to hear')
    await reach(b, a)
    assertEqual(roundsFrom(b, 'a'), [2])
    assertEqual(
      a.received.every(({ from }) => from === 'b'),
      true,
    )
    assertEqual(a.error, undefined)
  })
}

function lifecycleLaws(
  it: Law,
  pair: () => Promise<Pair>,
  run: Run,
  make: () => Join | Promise<Join>,
): void {
  it('emits nothing after it is unsubscribed, even during a delivery', async () => {
    const { join, a, b } = await pair()
    b.stop()
    const last = run(join, 'b', ({ message }, peer) => {
      if (message.type === 'heartbeat') peer.stop()
    })
    await reach(a, last)
    a.send('b', heartbeat(1), heartbeat(2), heartbeat(3))
    await eventually(() => roundsFrom(last, 'a').includes(1), 'b to stop')
    await meet(a, run(join, 'b'))
    assertEqual(roundsFrom(last, 'a'), [1])
  })

  it('can be subscribed to again', async () => {
    const join = await make()
    const [a, b] = [join('a'), join('b')]
    for (let i = 0; i < 3; i++) {
      const [x, y] = [run(() => a, 'a'), run(() => b, 'b')]
      await meet(x, y)
      x.stop()
      y.stop()
    }
  })

  it('keeps receiving when its source completes, and errors when its source errors', async () => {
    const join = await make()
    const a = run(join, 'a')
    const received: Envelope[] = []
    const quiet = EMPTY.pipe(join('b')).subscribe((identities) => {
      if (!('source' in identities)) received.push(identities)
    })
    await eventually(() => {
      a.send('b', heartbeat(1))
      return received.length > 0
    }, 'b to hear')
    assertEqual(quiet.closed, false)
    quiet.unsubscribe()

    const cause = new Error('the source broke')
    const errors: unknown[] = []
    throwError(() => cause)
      .pipe(join('c'))
      .subscribe({ error: (error: unknown) => errors.push(error) })
    assertEqual(errors, [cause])
  })
}

const ID = '0123456789abcdef'.repeat(2)

/** The identity of a server that belongs to no cluster yet. */
const none: Identity = { id: undefined, isConfirmed: false }

const roundOf = ({ message }: Envelope): number =>
  message.type === 'heartbeat' ? message.round : -1
