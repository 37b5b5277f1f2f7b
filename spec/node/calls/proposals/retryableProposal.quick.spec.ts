import { describe, expect, it } from 'vitest'
import {
  CommandFailed,
  NotLeader,
  Overloaded,
  Overtaken,
  Superseded,
} from '../../../../lib/protocol/errors.ts'
import {
  SessionExpired,
  type RequestHeader,
  type Session,
} from '../../../../lib/protocol/requests/sessions.ts'
import type { SubmitObserver } from '../../../../lib/types/node.ts'
import { RetryableProposal } from '../../../../node/calls/proposals/retryableProposal.ts'
import { RequestIds } from '../../../../node/calls/proposals/requestIds.ts'
import type { CommandResult } from '../../../../node/machines/common/sessions.ts'

const limits = { sessions: 10, results: 3, entries: 100 }

/** A node with real request ids. The test decides what happens to proposed commands. */
function createContext() {
  const openings: SubmitObserver<Session>[] = []
  const requests: { command: string; request: RequestHeader; observer: SubmitObserver<string> }[] =
    []
  const known = new Map<string, CommandResult>()
  const notified: string[] = []
  const context = {
    request: (command: string, request: RequestHeader, observer: SubmitObserver<string>) =>
      void requests.push({ command, request, observer }),
    find: ({ session, sequence }: RequestHeader) => known.get(`${session.index} ${sequence}`),
    requestIds: new RequestIds(limits, (openingLimits, observer) => {
      expect(openingLimits).toBe(limits)
      openings.push(observer)
    }),
  }
  const propose = (command: string, given?: RequestHeader) =>
    new RetryableProposal(command, context, given)
  const attempt = (proposal: RetryableProposal<string, string>, as: string): void =>
    proposal.attempt({
      queued: (index) => notified.push(`${as} queued ${index}`),
      applied: (result, index) => notified.push(`${as} ${result} ${index}`),
      failed: (error) => notified.push(`${as} ${error.name}`),
    })
  /** Puts the latest session into the log. */
  const open = (index: number): void => openings.at(-1)!.queued?.(index, 1)
  const takeNotified = (): string[] => notified.splice(0)
  const requestIds = (): string[] =>
    requests.map(({ command, request: { session, sequence, lowest } }) => {
      return `${command}: ${session.index} ${sequence} of ${lowest}`
    })
  return { openings, requests, known, propose, attempt, open, takeNotified, requestIds, notified }
}

describe('a proposal', () => {
  it('proposals wait until their session is in the log, and share it', () => {
    const { openings, propose, attempt, open, requestIds } = createContext()
    attempt(propose('x'), 'x')
    attempt(propose('y'), 'y')
    expect([openings.length, requestIds()]).toEqual([1, []])
    open(5)
    expect(requestIds()).toEqual(['x: 5 0 of 0', 'y: 5 1 of 0'])
    attempt(propose('z'), 'z')
    expect([openings.length, requestIds().at(-1)]).toEqual([1, 'z: 5 2 of 0'])
  })

  it('a proposal keeps its request id while it may take effect', () => {
    const { requests, propose, attempt, open, requestIds, takeNotified } = createContext()
    const [x, y] = [propose('x'), propose('y')]
    attempt(x, 'x')
    open(5)
    requests[0]!.observer.failed(new Overtaken(6))
    attempt(x, 'x again')
    requests[1]!.observer.failed(new NotLeader('b'))
    attempt(x, 'x again')
    attempt(y, 'y')
    requests[2]!.observer.applied('X', 6, 1)
    attempt(y, 'y')
    expect(requestIds()).toEqual([
      'x: 5 0 of 0',
      'x: 5 0 of 0',
      'x: 5 0 of 0',
      'y: 5 1 of 0',
      'y: 5 1 of 1',
    ])
    expect(takeNotified()).toEqual(['x Overtaken', 'x again NotLeader', 'x again X 6'])
    attempt(x, 'late')
    expect(takeNotified()).toEqual(['late X 6'])
    expect(requests).toHaveLength(5)
  })

  it('a proposal gets another request id after a refusal without effect', () => {
    const { requests, propose, attempt, open, requestIds } = createContext()
    const x = propose('x')
    attempt(x, 'x')
    open(5)
    expect([x.mayTakeEffect, x.isRefused]).toEqual([true, false])
    requests[0]!.observer.failed(new NotLeader(undefined))
    expect([x.mayTakeEffect, x.isRefused]).toEqual([false, true])
    attempt(x, 'x')
    expect(requestIds()).toEqual(['x: 5 0 of 0', 'x: 5 1 of 1'])
    requests[1]!.observer.queued?.(7, 1)
    expect(x.isRefused).toBe(false)
  })

  it('all attempts at a proposal get the result of the first that succeeds', () => {
    const { requests, propose, attempt, open, takeNotified } = createContext()
    const x = propose('x')
    attempt(x, 'one')
    attempt(x, 'two')
    open(5)
    expect(requests[0]!.request).toEqual(requests[1]!.request)
    requests[0]!.observer.failed(new Superseded(6))
    expect(x.mayTakeEffect).toBe(true)
    attempt(x, 'three')
    attempt(x, 'four')
    requests[1]!.observer.applied('X', 6, 1)
    requests[2]!.observer.failed(new SessionExpired(9, 'unknown'))
    requests[3]!.observer.failed(new Superseded(10))
    expect(takeNotified()).toEqual(['one Superseded', 'two X 6', 'three X 6', 'four X 6'])
    expect(x.mayTakeEffect).toBe(false)
  })

  it('a proposal that failed in the application is not proposed again', () => {
    const { requests, propose, attempt, open, takeNotified } = createContext()
    const x = propose('x')
    attempt(x, 'one')
    open(5)
    requests[0]!.observer.failed(new CommandFailed(6, 'no'))
    attempt(x, 'two')
    expect(takeNotified()).toEqual(['one CommandFailed', 'two CommandFailed'])
    expect(requests).toHaveLength(1)
  })

  it('a proposal gets a result that this server knows already, without another attempt', () => {
    const { requests, known, propose, attempt, open, takeNotified } = createContext()
    const [x, y] = [propose('x'), propose('y')]
    attempt(x, 'x')
    attempt(y, 'y')
    open(5)
    for (const { observer } of requests) observer.failed(new Overtaken(6))
    known.set('5 0', { index: 6, term: 1, ok: true, result: 'X' })
    known.set('5 1', { index: 7, term: 1, ok: false, error: 'no' })
    attempt(x, 'x')
    attempt(y, 'y')
    expect(takeNotified().slice(2)).toEqual(['x X 6', 'y CommandFailed'])
    expect(requests).toHaveLength(2)
  })

  it('a proposal without effect is tried once more when its session has expired', () => {
    const { requests, openings, propose, attempt, open, requestIds, takeNotified } = createContext()
    const x = propose('x')
    attempt(x, 'x')
    open(5)
    requests[0]!.observer.failed(new SessionExpired(6, 'unknown'))
    open(7)
    expect([openings.length, requestIds().at(-1)]).toEqual([2, 'x: 7 0 of 0'])
    requests[1]!.observer.failed(new SessionExpired(8, 'unknown'))
    expect(takeNotified()).toEqual(['x SessionExpired'])
    attempt(x, 'again')
    open(9)
    requests[2]!.observer.applied('X', 9, 1)
    expect(takeNotified()).toEqual(['again X 9'])
  })

  it('a proposal that may have taken effect fails for good when its session has expired', () => {
    const { requests, openings, propose, attempt, open, takeNotified, requestIds } = createContext()
    const x = propose('x')
    attempt(x, 'x')
    open(5)
    requests[0]!.observer.failed(new Overtaken(6))
    attempt(x, 'again')
    requests[1]!.observer.failed(new SessionExpired(8, 'unknown'))
    attempt(x, 'late')
    expect(takeNotified()).toEqual(['x Overtaken', 'again SessionExpired', 'late SessionExpired'])
    expect([requests.length, openings.length]).toEqual([2, 1])
    attempt(propose('y'), 'y')
    open(9)
    expect(requestIds().at(-1)).toBe('y: 9 0 of 0')
  })

  it('a proposal with a given request id uses no other', () => {
    const { requests, openings, propose, attempt, takeNotified } = createContext()
    const request = { session: { index: 3, term: 1 }, sequence: 4, lowest: 2 }
    const x = propose('x', request)
    attempt(x, 'x')
    requests[0]!.observer.failed(new NotLeader('b'))
    attempt(x, 'x')
    expect([requests[1]!.request, openings.length]).toEqual([request, 0])
    requests[1]!.observer.failed(new SessionExpired(8, 'unknown'))
    attempt(x, 'late')
    expect(takeNotified()).toEqual(['x NotLeader', 'x SessionExpired', 'late SessionExpired'])
  })
})

describe('the session of a node', () => {
  it('proposals fail if their session finds no leader, and the next attempt opens it again', () => {
    const { openings, propose, attempt, open, requestIds, takeNotified } = createContext()
    const [x, y] = [propose('x'), propose('y')]
    attempt(x, 'x')
    attempt(y, 'y')
    openings[0]!.failed(new NotLeader('b'))
    expect(takeNotified()).toEqual(['x NotLeader', 'y NotLeader'])
    attempt(x, 'x')
    open(5)
    expect([openings.length, requestIds()]).toEqual([2, ['x: 5 0 of 0']])
  })

  it('a superseded session is opened again', () => {
    const { openings, propose, attempt, open, requestIds } = createContext()
    attempt(propose('x'), 'x')
    open(5)
    openings[0]!.failed(new Superseded(5))
    attempt(propose('y'), 'y')
    open(9)
    expect(requestIds().at(-1)).toBe('y: 9 0 of 0')
  })

  it('a session has a limited number of request ids: abandoned proposals lose theirs, and others are refused', () => {
    const { requests, propose, attempt, open, requestIds, takeNotified } = createContext()
    const lost = propose('lost')
    attempt(lost, 'lost')
    open(5)
    for (const word of ['x', 'y']) attempt(propose(word), word)
    requests[0]!.observer.failed(new Overtaken(6))
    attempt(propose('z'), 'z')
    expect(requestIds().at(-1)).toBe('z: 5 3 of 1')
    attempt(propose('too much'), 'too much')
    attempt(lost, 'lost')
    expect(takeNotified()).toEqual(['lost Overtaken', 'too much Overloaded', 'lost SessionExpired'])
    requests[1]!.observer.applied('X', 7, 1)
    attempt(propose('more'), 'more')
    expect(requestIds().at(-1)).toBe('more: 5 4 of 2')
    expect(new Overloaded('').retryable).toBe(true)
  })
})
