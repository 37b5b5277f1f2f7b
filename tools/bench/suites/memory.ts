import { start, type Outcome } from '../harness/cluster.ts'
import type { Subject } from '../harness/server.ts'
import { summarizeRuns } from '../report/report.ts'
import type { Suite } from '../suite.ts'
import { header, rows } from '../report/table.ts'

const subject: Subject = { name: 'memory', script: 'inProcess.ts', mode: '', processes: 1 }

const WARM_OUTSTANDING = 256

export const memory: Suite = {
  name: 'memory',
  about: 'three nodes in one process, with storage and network in memory',
  run: async ({ runs, seconds, warmup, outstanding }, environment, print) => {
    const measured = outstanding.map((load) => ({ name: `memory ${load}`, load, runs: none() }))
    for (let run = 0; run < runs; run++) {
      const cluster = await start(subject, environment)
      try {
        await cluster.measure({ outstanding: WARM_OUTSTANDING }, warmup / 2)
        for (const { load, runs } of measured) {
          runs.push(await cluster.measure({ outstanding: load }, seconds))
        }
      } finally {
        await cluster.stop()
      }
    }
    const found = measured.flatMap((it) => summarizeRuns('memory', it))
    print(`${header()}\n${rows(found)}`)
    return found
  },
}

const none = (): Outcome[] => []
