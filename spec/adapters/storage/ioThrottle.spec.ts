import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { IoThrottle } from '../../../adapters/storage/file/snapshots/ioThrottle.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** Runs work that takes this many ms, and resolves with the ms of the rest after it. */
async function restAfter(ms: number, throttle = new IoThrottle()): Promise<number> {
  const ended = throttle.run(() => {
    vi.advanceTimersByTime(ms)
    return Promise.resolve(Date.now())
  })
  await vi.runAllTimersAsync()
  return Date.now() - (await ended)
}

it.each([
  [0, 5],
  [10, 30],
  [1_000, 50],
])('after work of %i ms, the throttle rests for %i ms', async (work, rest) => {
  expect(await restAfter(work)).toBe(rest)
})

it('flush() ends the current rest and all later ones', async () => {
  const throttle = new IoThrottle()
  setTimeout(() => throttle.flush(), 12)
  expect(await restAfter(10, throttle)).toBe(2)
  expect(await restAfter(10, throttle)).toBe(0)
})

it('the throttle passes on errors of the work', async () => {
  const fails = (): Promise<never> => Promise.reject(new Error('full'))
  await expect(new IoThrottle().run(fails)).rejects.toThrow('full')
})
