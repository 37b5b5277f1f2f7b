/**
 * Runs seeds, in a process of its own, until one reports a violation: the argument is a {@link Hunt} and
 * the last line of the output a {@link Catch}, or `null` when every seed passed.
 */
import { simulate } from '../../testing/simulation/simulate.ts'
import { failures, scenarios } from '../../spec/replica/runs.ts'
import { simulateEverything } from '../sim/everything.ts'
import type { Setting } from './mutant.ts'

/** What to look through. */
export interface Hunt {
  readonly seeds: readonly number[]
  readonly nodes: number
  /** Virtual seconds of faults in each seed. */
  readonly seconds: number
  readonly setting: Omit<Setting, 'nodes' | 'seconds'>
}

/** Where a defect first showed. */
export interface Catch {
  readonly seed: number
  readonly checker: string
  readonly message: string
}

function hunt({ seeds, nodes, seconds, setting }: Hunt): Catch | null {
  const { engine, faults = {}, workload = {}, administration = {}, witnesses, earlier } = setting
  for (const seed of seeds) {
    const { violations } = simulate({
      nodes,
      seed,
      duration: seconds * 1000,
      durable: setting.durable ?? false,
      application: setting.application ?? false,
      subscribers: setting.subscribers ?? false,
      faults,
      workload,
      administration,
      ...(witnesses !== undefined && { witnesses }),
      ...(earlier !== undefined && { earlier }),
      configure: (options) => ({ ...options, ...engine }),
    })
    const [first] = violations
    if (first !== undefined) return { seed, checker: first.checker, message: first.message }
  }
  return null
}

async function huntEverything({ seeds, nodes, seconds }: Hunt): Promise<Catch | null> {
  for (const seed of seeds) {
    const [first] = (await simulateEverything({ seed, nodes, duration: seconds * 1000 })).violations
    if (first !== undefined) return { seed, checker: first.checker, message: first.message }
  }
  return null
}

async function huntReplicas(seeds: readonly number[], words: string): Promise<Catch | null> {
  const named = Object.fromEntries(
    Object.entries(scenarios).filter(([name]) => name.includes(words)),
  )
  for (const seed of seeds) for await (const failure of failures(named, seed)) return failure
  return null
}

const asked = JSON.parse(process.argv[2]!) as Hunt
const { replicas, everything } = asked.setting
const huntSeeds = everything === true ? huntEverything : hunt
console.log(
  JSON.stringify(await (replicas ? huntReplicas(asked.seeds, replicas) : huntSeeds(asked))),
)
