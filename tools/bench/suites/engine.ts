import { start, type Cluster, type Outcome } from '../harness/cluster.ts'
import type { Environment, Subject } from '../harness/server.ts'
import { summarizeRuns } from '../report/report.ts'
import { header, rows } from '../report/table.ts'
import type { Effort, Suite } from '../suite.ts'

/** The first is the baseline of the others. */
const SUBJECTS: readonly Subject[] = [
  { name: 'submit', script: 'engine.ts', mode: 'submit' },
  { name: 'propose', script: 'engine.ts', mode: 'propose' },
  { name: 'objects', script: 'objects.ts', mode: '' },
  { name: 'defined', script: 'objects.ts', mode: 'defined' },
]

/** Loads of the warm-up: light ones alone would leave half of the code uncompiled. */
const WARM_UP_LOADS = [256, 4096]

export const engine: Suite = {
  name: 'engine',
  about:
    'bytes through node.submit(), compared with the operator propose(), with objects, and with defineMachine',
  run: async (effort, environment, print) => {
    const runs: Outcome[][][] = []
    for (let run = 0; run < effort.runs; run++) runs.push(await measure(effort, environment))
    const found = effort.outstanding.flatMap((outstanding, load) => {
      const cases = SUBJECTS.map(({ name }, subject) => ({
        name: `${name} ${outstanding}`,
        runs: runs.map((run) => run[load]![subject]!),
      }))
      return cases.flatMap((it, i) => summarizeRuns('engine', it, i === 0 ? undefined : cases[0]))
    })
    print(`${header()}\n${rows(found)}`)
    return found
  },
}

/** Returns the outcomes by load and subject. The subjects take turns, so that disturbances of the machine affect all. */
async function measure(effort: Effort, environment: Environment): Promise<Outcome[][]> {
  const clusters: Cluster[] = []
  const inTurns = async (loads: readonly number[], seconds: number) => {
    const outcomes = loads.map((): Outcome[] => [])
    for (const [i, outstanding] of loads.entries()) {
      for (const cluster of clusters)
        outcomes[i]!.push(await cluster.measure({ outstanding }, seconds))
    }
    return outcomes
  }
  try {
    for (const subject of SUBJECTS) clusters.push(await start(subject, environment))
    await inTurns(WARM_UP_LOADS, effort.warmup / WARM_UP_LOADS.length)
    return await inTurns(effort.outstanding, effort.seconds)
  } finally {
    for (const cluster of clusters) await cluster.stop()
  }
}
