import { start, type Outcome } from '../harness/cluster.ts'
import { summarizeRuns } from '../report/report.ts'
import type { Suite } from '../suite.ts'
import { header, rows } from '../report/table.ts'

const LOADS = [1, 256]

/** Share of the time in which the slow follower runs. */
const RUNNING_SHARE = 0.1

/** Runs with a slow follower last this many times longer: it keeps falling behind. */
const DURATION_FACTOR = 5

export const slowFollower: Suite = {
  name: 'slow-follower',
  about: 'latency and memory of a leader while one follower runs for a tenth of the time',
  notQuick: true,
  run: async ({ runs, seconds, warmup }, environment, print) => {
    const cases = LOADS.map((outstanding) => ({ outstanding, all: none(), slow: none() }))
    const subject = { name: 'slow', script: 'engine.ts', mode: 'submit' }
    for (let run = 0; run < runs; run++) {
      const cluster = await start(subject, environment)
      try {
        await cluster.measure({ outstanding: 256 }, warmup)
        for (const { outstanding, all, slow } of cases) {
          all.push(await cluster.measure({ outstanding }, seconds))
          const resume = cluster.slowDownFollower(RUNNING_SHARE)
          try {
            slow.push(await cluster.measure({ outstanding }, seconds * DURATION_FACTOR))
          } finally {
            resume()
          }
        }
      } finally {
        await cluster.stop()
      }
    }
    const found = cases.flatMap(({ outstanding, all, slow }) => {
      const beside = { name: `all well ${outstanding}`, runs: all }
      const measured = { name: `one slow ${outstanding}`, runs: slow }
      return [
        ...summarizeRuns('slow-follower', beside),
        ...summarizeRuns('slow-follower', measured, beside),
      ]
    })
    print(`${header()}\n${rows(found)}`)
    return found
  },
}

const none = (): Outcome[] => []
