import { describe, expect, it } from 'vitest'
import { heartbeats } from '../../../../operators/engine/effects/heartbeats.ts'
import type { LeaderState } from '../../../../lib/protocol/state.ts'
import { HandClock, leaderRole, marbles, stateWith, stepWith } from '../../support.ts'
import { Subject } from 'rxjs'

const following = stepWith({ state: stateWith() })
const leading = (lastHeartbeat: number, change: Partial<LeaderState> = {}) =>
  stepWith({
    state: stateWith({ role: leaderRole({ a: 0, b: 0, c: 0 }, { lastHeartbeat, ...change }) }),
  })
const timeoutsAt = (frames: Readonly<Record<string, number>>) =>
  Object.fromEntries(Object.entries(frames).map(([m, at]) => [m, { type: 'heartbeatTimeout', at }]))

describe('heartbeats', () => {
  it('a leader sends a heartbeat one interval after the last', () => {
    marbles(({ hot, expectObservable, expectSubscriptions }, scheduler) => {
      const steps$ = hot('f---l---------m---------f-----|', {
        f: following,
        l: leading(4),
        m: leading(14),
      })
      const whole = '     ^-----------------------------!'
      const result = '    ---------x---------y----------|'
      const beats = timeoutsAt({ x: 9, y: 19 })
      expectObservable(steps$.pipe(heartbeats(5, scheduler))).toBe(result, beats)
      expectSubscriptions(steps$.subscriptions).toBe(whole)
    })
  })

  it('a heartbeat that is sent for another reason delays the next one', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const steps$ = hot('l--m----------|', { l: leading(0), m: leading(3) })
      const result = '    --------x-----|'
      expectObservable(steps$.pipe(heartbeats(5, scheduler))).toBe(result, timeoutsAt({ x: 8 }))
    })
  })

  it('a heartbeat tells followers of a commit after 2 ms, unless a message did before', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const steps$ = hot('l----m-------|', {
        l: leading(0),
        m: leading(0, { commitUnsentSince: 5 }),
      })
      const result = '    -------x-----|'
      expectObservable(steps$.pipe(heartbeats(50, scheduler))).toBe(result, timeoutsAt({ x: 7 }))
    })
  })

  it('no early heartbeat follows a commit that the followers know already', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const steps$ = hot('l----mn-------------|', {
        l: leading(0),
        m: leading(0, { commitUnsentSince: 5 }),
        n: leading(0),
      })
      const result = '    ---------------x----|'
      expectObservable(steps$.pipe(heartbeats(15, scheduler))).toBe(result, timeoutsAt({ x: 15 }))
    })
  })

  it('heartbeats stop when the server no longer leads', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const steps$ = hot('l--f------|', { l: leading(0), f: following })
      const result = '    ----------|'
      expectObservable(steps$.pipe(heartbeats(5, scheduler))).toBe(result)
    })
  })

  it('a leader without followers sends no heartbeats', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const steps$ = hot('l---------|', {
        l: stepWith({ state: stateWith({ role: leaderRole({ a: 0 }) }) }),
      })
      const result = '    ----------|'
      expectObservable(steps$.pipe(heartbeats(5, scheduler))).toBe(result)
    })
  })

  it('heartbeats error with the steps', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const steps$ = hot('l--#', { l: leading(0) })
      const result = '    ---#'
      expectObservable(steps$.pipe(heartbeats(5, scheduler))).toBe(result)
    })
  })

  it('steps start no heartbeat timers of their own', () => {
    const clock = new HandClock()
    const steps$ = new Subject<ReturnType<typeof leading>>()
    steps$.pipe(heartbeats(50, clock)).subscribe()
    for (let i = 0; i < 1000; i++) steps$.next(leading(0))
    expect(clock.calls).toBe(1)
  })
})
