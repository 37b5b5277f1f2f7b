import { describe, expect, it } from 'vitest'
import { Stopped } from '../../../lib/protocol/errors.ts'
import { AdminCalls } from '../../../node/calls/adminCalls.ts'
import { observeCall } from '../../../node/calls/observeCall.ts'
import { uncaughtDuring } from '../../operators/support.ts'

/** Admin calls with their tickets, and the notifications of their observers. */
function createCalls(isRunning = true) {
  const tickets: number[] = []
  const notified: unknown[] = []
  const calls = new AdminCalls<string, number>((ticket) => {
    if (isRunning) tickets.push(ticket)
    return isRunning ? undefined : new Stopped('none')
  })
  const submit = () =>
    calls.submit('it', {
      done: (result) => notified.push(result),
      fail: (error) => notified.push(error),
    })
  return { calls, submit, tickets, notified }
}

describe('admin calls', () => {
  it('each admin call has its own ticket, and its observer gets one answer', () => {
    const { calls, submit, tickets, notified } = createCalls()
    submit()
    submit()
    expect(new Set(tickets).size).toBe(2)
    calls.onDone(tickets[1]!, 7)
    calls.onDone(tickets[1]!, 8)
    expect(notified).toEqual([7])
    calls.onDone(tickets[0]!, 9)
    calls.onDone(99, 1)
    expect(notified).toEqual([7, 9])
  })

  it('a removed observer of an admin call gets no answer', () => {
    const { calls, submit, tickets, notified } = createCalls()
    submit()()
    calls.onDone(tickets[0]!, 7)
    calls.stop()
    expect(notified).toEqual([])
  })

  it('an admin call fails without effect if the node is not started', () => {
    const { submit, notified } = createCalls(false)
    submit()()
    expect(notified).toMatchObject([{ code: 'stopped', outcome: 'none' }])
  })

  it('admin calls fail once, with the cause, when the node stops and after that', () => {
    const { calls, submit, notified } = createCalls()
    const cause = new Error('disk')
    submit()
    calls.stop(cause)
    calls.stop(new Error('again'))
    expect(notified).toMatchObject([{ code: 'stopped', outcome: 'unknown', cause }])
    submit()()
    expect(notified).toHaveLength(2)
    expect(notified[1]).toBeInstanceOf(Stopped)
  })

  it('an error of one observer is reported, and the others get their answers', async () => {
    const { calls, tickets } = createCalls()
    const notified: number[] = []
    const broken = new Error('caller')
    const fail = (): never => {
      throw broken
    }
    const thrown = await uncaughtDuring(() => {
      calls.submit('it', { done: fail, fail })
      calls.submit('it', { done: (result) => notified.push(result), fail })
      calls.onDone(tickets[0]!, 1)
      calls.onDone(tickets[1]!, 2)
    })
    expect({ notified, thrown }).toEqual({ notified: [2], thrown: [broken] })
  })
})

describe('observeCall', () => {
  it('observeCall submits a call for each subscription, emits the result and completes', () => {
    const { calls, tickets } = createCalls()
    const notified: unknown[] = []
    const snapshot$ = observeCall(calls, 'it')
    expect(tickets).toEqual([])
    const complete = (): void => void notified.push('complete')
    snapshot$.subscribe({ next: (index) => notified.push(index), complete })
    snapshot$.subscribe((index) => notified.push(index)).unsubscribe()
    expect(tickets).toHaveLength(2)
    for (const ticket of tickets) calls.onDone(ticket, 5)
    expect(notified).toEqual([5, 'complete'])
  })

  it('observeCall errors when the node is stopped', () => {
    const { calls } = createCalls()
    const notified: unknown[] = []
    observeCall(calls, 'it').subscribe({ error: (error: unknown) => notified.push(error) })
    calls.stop()
    expect(notified).toMatchObject([{ code: 'stopped' }])
  })
})
