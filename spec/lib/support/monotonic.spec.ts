import { interval, take } from 'rxjs'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { MAX_TIMER_MS } from '../../../lib/support/deadlines.ts'
import { monotonicScheduler } from '../../../lib/support/monotonic.ts'

describe('monotonicScheduler', () => {
  beforeEach(() => vi.useFakeTimers())
  afterEach(() => vi.useRealTimers())

  it('monotonicScheduler waits one millisecond longer, so that it never fires early', () => {
    const rung: string[] = []
    monotonicScheduler.schedule((name) => rung.push(name), 10, 'x')
    vi.advanceTimersByTime(10)
    expect(rung).toEqual([])
    vi.advanceTimersByTime(1)
    expect(rung).toEqual(['x'])
    expect(vi.getTimerCount()).toBe(0)
  })

  it('monotonicScheduler accepts the longest delay of a timer', () => {
    const rung: number[] = []
    monotonicScheduler.schedule(() => rung.push(MAX_TIMER_MS), MAX_TIMER_MS)
    vi.advanceTimersByTime(MAX_TIMER_MS - 1)
    expect(rung).toEqual([])
    vi.advanceTimersByTime(1)
    expect(rung).toEqual([MAX_TIMER_MS])
  })

  it('monotonicScheduler does not run cancelled work', () => {
    const rung: string[] = []
    const work = monotonicScheduler.schedule(() => rung.push('x'), 10)
    work.unsubscribe()
    expect(vi.getTimerCount()).toBe(0)
    vi.advanceTimersByTime(100)
    expect(rung).toEqual([])
  })

  it('work of monotonicScheduler can schedule itself again, until it is cancelled', () => {
    const seen: number[] = []
    interval(10, monotonicScheduler)
      .pipe(take(3))
      .subscribe((i) => seen.push(i))
    vi.advanceTimersByTime(100)
    expect(seen).toEqual([0, 1, 2])
    expect(vi.getTimerCount()).toBe(0)
  })
})
