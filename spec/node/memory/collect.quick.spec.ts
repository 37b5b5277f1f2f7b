import { expect, it, onTestFinished, vi } from 'vitest'
import { collectSoon } from '../../../node/memory/collect.ts'

const always = () => true
const busy = (ms: number) => (ms / 5) % 16

// V8's own collection ends after 305 ms, and one that is asked for takes 55. The room is 9 MiB.
it.each<[string, (ms: number) => boolean, (ms: number) => number, string]>([
  ['with room', () => false, busy, 'begun 0, ended 55'],
  ['that is tight and calm', always, (ms) => 12 + ms / 1000, 'begun 10, ended 65'],
  ['that is tight and busy', always, busy, 'ended 305'],
  ['that calms down', always, (ms) => busy(Math.min(ms, 40)), 'begun 50, ended 105'],
  ['that gets room', (ms) => ms < 40, busy, 'begun 40, ended 95'],
  ['that gets busy', always, (ms) => busy(Math.max(ms, 20)), 'begun 10, finished 40, ended 65'],
  ['that gets tight', (ms) => ms >= 30, busy, 'begun 0, finished 30, ended 55'],
])('a heap %s is collected as soon as that is safe', async (_, isTight, youngMiB, expected) => {
  vi.useFakeTimers({ now: 0 })
  onTestFinished(() => void vi.useRealTimers())
  const events: string[] = []
  const note = (event: string) => void events.push(`${event} ${Date.now()}`)
  void collectSoon({
    read: () => ({
      isTight: isTight(Date.now()),
      young: youngMiB(Date.now()) * 2 ** 20,
      capacity: 16 * 2 ** 20,
      room: 9 * 2 ** 20,
      gaps: 0,
    }),
    next(when) {
      if (when === 'eager') note('begun')
      return new Promise((done) => setTimeout(done, when === 'eager' ? 55 : 305))
    },
    finish: () => note('finished'),
  }).then(() => note('ended'))
  await vi.runAllTimersAsync()
  expect(events.join(', ')).toBe(expected)
})
