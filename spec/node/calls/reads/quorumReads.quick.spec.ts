import { VirtualTimeScheduler } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { Semaphore } from '../../../../node/calls/reads/semaphore.ts'
import { QuorumReads } from '../../../../node/calls/reads/quorumReads.ts'
import { HandClock } from '../../../operators/support.ts'

/** Quorum reads with the tickets that they send, and the notifications of their observers. */
function createReads(first = 0, semaphore = new Semaphore(9)) {
  const turns = new VirtualTimeScheduler()
  const clock = new HandClock()
  const tickets: number[] = []
  const notified: string[] = []
  const quorumReads = new QuorumReads(
    (ticket) => tickets.push(ticket),
    first,
    turns,
    clock,
    semaphore,
  )
  const submit = (name: string): (() => void) =>
    quorumReads.submit({
      ready: () => notified.push(`${name} answered`),
      fail: (error) => notified.push(`${name} ${error.name}`),
    })
  const readable = (ticket: number) => quorumReads.onAnswer({ type: 'readable', ticket })
  const unreadable = (ticket: number) =>
    quorumReads.onAnswer({ type: 'unreadable', ticket, leader: undefined })
  return { turns, clock, tickets, notified, semaphore, quorumReads, submit, readable, unreadable }
}

describe('quorum reads', () => {
  it('quorum reads of one turn share a ticket', () => {
    const { turns, tickets, notified, submit, readable } = createReads()
    submit('x')
    submit('y')
    turns.flush()
    submit('z')
    turns.flush()
    expect(tickets).toEqual([0, 1])
    readable(0)
    expect(notified).toEqual(['x answered', 'y answered'])
    readable(1)
    readable(1)
    expect(notified).toEqual(['x answered', 'y answered', 'z answered'])
  })

  it('a read that begins after a ticket was sent needs another one [bug 21]', () => {
    const { turns, notified, submit, readable } = createReads()
    submit('x')
    turns.flush()
    submit('y')
    readable(0)
    expect(notified).toEqual(['x answered'])
  })

  it('an unconfirmed read is sent again with a new ticket when a leader is known', () => {
    const { turns, tickets, notified, quorumReads, submit, readable, unreadable } = createReads()
    submit('x')
    turns.flush()
    unreadable(0)
    turns.flush()
    expect(tickets).toEqual([0])
    quorumReads.retry()
    turns.flush()
    readable(0)
    expect(notified).toEqual([])
    readable(1)
    expect(notified).toEqual(['x answered'])
  })

  it('a quorum read can be cancelled wherever it waits', () => {
    const { turns, tickets, notified, quorumReads, submit, readable, unreadable } = createReads()
    const asked = submit('asked')
    turns.flush()
    asked()
    readable(0)
    const parked = submit('parked')
    turns.flush()
    unreadable(1)
    parked()
    quorumReads.retry()
    turns.flush()
    expect(tickets).toEqual([0, 1])
    submit('open')()
    turns.flush()
    readable(2)
    expect(notified).toEqual([])
  })

  it('tickets of quorum reads begin with the given one', () => {
    const { turns, tickets, submit } = createReads(2 ** 47)
    submit('x')
    turns.flush()
    expect(tickets).toEqual([2 ** 47])
  })

  it('each quorum read fails once when the node stops', () => {
    const { turns, notified, quorumReads, submit, unreadable } = createReads()
    submit('parked')
    turns.flush()
    unreadable(0)
    submit('asked')
    turns.flush()
    submit('open')
    quorumReads.stop()
    quorumReads.stop()
    turns.flush()
    submit('late')
    expect(notified).toEqual(['asked Stopped', 'open Stopped', 'parked Stopped', 'late Stopped'])
  })
})

describe('too many quorum reads', () => {
  it('too many quorum reads are refused at once, until one is answered [bug 52]', () => {
    const { turns, notified, semaphore, submit, readable } = createReads(0, new Semaphore(2))
    submit('x')
    submit('y')
    expect(semaphore.tryDrain()).toBe(false)
    submit('z')
    expect(notified).toEqual(['z Overloaded'])
    expect(semaphore.tryDrain()).toBe(false)
    turns.flush()
    readable(0)
    expect([semaphore.tryDrain(), semaphore.tryDrain()]).toEqual([true, false])
    submit('z')
    turns.flush()
    readable(1)
    expect(notified.slice(1)).toEqual(['x answered', 'y answered', 'z answered'])
  })

  it('cancelling a read that waits for a leader makes space for one other', () => {
    const { turns, notified, submit, unreadable } = createReads(0, new Semaphore(1))
    const takeBack = submit('x')
    turns.flush()
    unreadable(0)
    takeBack()
    takeBack()
    submit('y')
    submit('z')
    expect(notified).toEqual(['z Overloaded'])
  })

  it('a cancelled read that was sent takes space until its answer arrives [bug 52]', () => {
    const { turns, tickets, notified, quorumReads, submit, unreadable } = createReads(
      0,
      new Semaphore(1),
    )
    submit('x')()
    turns.flush()
    submit('y')
    expect(notified.splice(0)).toEqual(['y Overloaded'])
    unreadable(0)
    quorumReads.retry()
    turns.flush()
    expect(tickets).toEqual([0])
    submit('y')
    submit('z')
    expect(notified).toEqual(['z Overloaded'])
  })
})

describe('the time of the last confirmation', () => {
  it('a confirmation counts from the time of the read, not of its answer', () => {
    const { turns, clock, quorumReads, submit, readable } = createReads()
    expect(quorumReads.isConfirmedWithin(1e9)).toBe(false)
    clock.run(100)
    submit('x')
    turns.flush()
    clock.run(130)
    expect(quorumReads.isConfirmedWithin(1e9)).toBe(false)
    readable(0)
    expect(quorumReads.isConfirmedWithin(30)).toBe(true)
    expect(quorumReads.isConfirmedWithin(29)).toBe(false)
    clock.run(150)
    expect(quorumReads.isConfirmedWithin(49)).toBe(false)
  })

  it('a late or negative answer does not take back a newer confirmation', () => {
    const { turns, clock, quorumReads, submit, readable, unreadable } = createReads()
    for (const at of [100, 110, 120]) {
      clock.run(at)
      submit(`at ${at}`)
      turns.flush()
    }
    readable(1)
    readable(0)
    unreadable(2)
    expect(quorumReads.isConfirmedWithin(10)).toBe(true)
    expect(quorumReads.isConfirmedWithin(9)).toBe(false)
  })

  it('a repeated read counts from the time when it was last sent', () => {
    const { turns, clock, quorumReads, submit, readable, unreadable } = createReads()
    submit('x')
    turns.flush()
    clock.run(50)
    unreadable(0)
    quorumReads.retry()
    turns.flush()
    clock.run(60)
    readable(1)
    expect(quorumReads.isConfirmedWithin(10)).toBe(true)
    expect(quorumReads.isConfirmedWithin(9)).toBe(false)
  })
})
