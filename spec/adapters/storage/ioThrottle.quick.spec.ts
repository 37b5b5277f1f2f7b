import { restoreCluster } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { IoThrottle } from '../../../adapters/storage/file/snapshots/ioThrottle.ts'
import { temporaryDirectories } from './directories.ts'

const newDirectory = temporaryDirectories()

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

it('a snapshot that is ahead of the log is written without rests', async () => {
  vi.useRealTimers()
  const run = vi.spyOn(IoThrottle.prototype, 'run')
  onTestFinished(() => run.mockRestore())
  const storage = file(newDirectory(), { segmentSize: 16 << 10 })
  await restoreCluster(storage, {
    id: 'a',
    position: { index: 9, term: 1 },
    pieces: [new Uint8Array(1 << 20)],
  })
  expect(run).not.toHaveBeenCalled()
})
