import { expect, it, onTestFinished, vi } from 'vitest'
import { collectSoon } from '../../../node/memory/collect.ts'

const MIB = 2 ** 20
const always = () => true

// V8's own collection ends after 300 ms, and one that is asked for takes 50.
it.each<[string, (ms: number) => boolean, (ms: number) => number, number[], number]>([
  ['with room', () => false, (ms) => ms * MIB, [0], 50],
  ['that is tight and calm', always, (ms) => ms * 100, [20], 70],
  ['that is tight and busy', always, (ms) => (ms % 16) * MIB, [], 300],
  ['that calms down', always, (ms) => Math.min(ms, 40) * MIB, [60], 110],
  ['that gets room', (ms) => ms < 40, (ms) => ms * MIB, [40], 90],
])('a heap %s is collected as soon as that is safe', async (_, isTight, young, begins, end) => {
  vi.useFakeTimers({ now: 0 })
  onTestFinished(() => void vi.useRealTimers())
  const begun: number[] = []
  const ended = collectSoon({
    isTight: () => isTight(Date.now()),
    young: () => young(Date.now()),
    next(when) {
      if (when === 'eager') begun.push(Date.now())
      return new Promise((done) => setTimeout(done, when === 'eager' ? 50 : 300))
    },
  }).then(() => Date.now())
  await vi.runAllTimersAsync()
  expect([begun, await ended]).toEqual([begins, end])
})
