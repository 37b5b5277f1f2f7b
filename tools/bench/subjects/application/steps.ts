import { PerformanceObserver } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'

/** Shorter pauses are not kept. */
const NOTABLE_MS = 5

/** The longest pause of a timer, in ms. It includes the time in which other processes have the cores. */
export interface LongestPause {
  readonly whole: number
  readonly withoutCollections: number
}

type Period = readonly [from: number, to: number]

/** Watches the event loop until the returned function is called. */
export function watchSteps(): () => Promise<LongestPause> {
  const [pauses, collections]: [Period[], Period[]] = [[], []]
  const observer = new PerformanceObserver((list) => {
    for (const { startTime, duration } of list.getEntries())
      collections.push([startTime, startTime + duration])
  })
  observer.observe({ entryTypes: ['gc'] })
  let last = performance.now()
  const timer = setInterval(() => {
    const now = performance.now()
    if (now - last > NOTABLE_MS) pauses.push([last, now])
    last = now
  }, 1)
  const collecting = ([from, to]: Period): number =>
    collections.reduce((sum, [a, b]) => sum + Math.max(0, Math.min(to, b) - Math.max(from, a)), 0)
  const longest = (lengthOf: (pause: Period) => number): number =>
    pauses.reduce((most, pause) => Math.max(most, lengthOf(pause)), NOTABLE_MS)
  return async () => {
    // The observer hears of a collection in a later turn.
    await sleep(NOTABLE_MS)
    clearInterval(timer)
    observer.disconnect()
    return {
      whole: longest(([from, to]) => to - from),
      withoutCollections: longest((pause) => pause[1] - pause[0] - collecting(pause)),
    }
  }
}
