import { bundle } from './bundle.ts'
import { hunting } from './child.ts'
import type { Catch, Hunt } from './hunt.ts'
import { huntInSpec } from './inSpecs.ts'
import { rememberSeed, seedsFor } from './killingSeeds.ts'
import type { Mutant } from './mutant.ts'
import type { Options } from './options.ts'
import { testsOf, type Stage } from './stages.ts'

/** The result for one mutant. */
export interface Verdict {
  readonly mutant: Mutant
  readonly caught: Catch | undefined
  /** Why not, in words. */
  readonly missed: string | undefined
  /** Real seconds that it took. */
  readonly took: number
}

/**
 * Plants one mutant and looks for the first seed that shows it; the engine without it must pass that seed,
 * or it was not the defect that was caught.
 */
export async function trial(
  mutant: Mutant,
  options: Options,
  unknownName?: string,
): Promise<Verdict> {
  const began = performance.now()
  const verdict = (result: Partial<Verdict>): Verdict => ({
    mutant,
    caught: undefined,
    missed: undefined,
    ...result,
    took: (performance.now() - began) / 1000,
  })
  try {
    if (unknownName !== undefined)
      return verdict({ missed: `its replacement is stale: ${unknownName}` })
    const { stage } = options
    if (stage !== undefined) return verdict(await trialInStage(stage, mutant, options.limit))
    const { spec } = mutant.setting ?? {}
    if (spec !== undefined) return verdict(await trialInSpec(spec, mutant, options.limit))
    const hunt = huntFor(mutant, options, seedsFor(mutant.name, options.seeds))
    const caught = await hunting(await bundle(mutant), hunt, options.limit)
    if (caught === null) return verdict({ missed: `${options.seeds} seeds passed` })
    const { seed } = caught
    rememberSeed(mutant.name, seed)
    const sound = await withoutMutant({ ...hunt, seeds: [seed] }, options.limit)
    return sound === null
      ? verdict({ caught })
      : verdict({ missed: `the engine without it fails at seed ${seed} too: ${sound.message}` })
  } catch (error) {
    return verdict({ missed: (error as Error).message })
  }
}

async function trialInSpec(spec: string, mutant: Mutant, limit: number): Promise<Partial<Verdict>> {
  const caught = await huntInSpec([spec], mutant, limit)
  if (caught === null) return { missed: `${spec} passed` }
  if (!soundRuns.has(spec)) soundRuns.set(spec, huntInSpec([spec], undefined, limit))
  const sound = await soundRuns.get(spec)!
  return sound === null
    ? { caught }
    : { missed: `the engine without it fails too: ${sound.message}` }
}

/** The stage itself shows that its tests pass without the defect. */
async function trialInStage(
  stage: Stage,
  mutant: Mutant,
  limit: number,
): Promise<Partial<Verdict>> {
  const caught = await huntInSpec(testsOf(stage, mutant), mutant, limit)
  return caught === null ? { missed: `the specs near it passed in stage ${stage}` } : { caught }
}

let soundBundle: Promise<string> | undefined
const soundRuns = new Map<string, Promise<Catch | null>>()

/** Many mutants share a setting and die at the same seed, so each such run is made once. */
function withoutMutant(hunt: Hunt, limit: number): Promise<Catch | null> {
  const key = JSON.stringify(hunt)
  soundBundle ??= bundle()
  if (!soundRuns.has(key))
    soundRuns.set(
      key,
      soundBundle.then((sound) => hunting(sound, hunt, limit)),
    )
  return soundRuns.get(key)!
}

function huntFor({ setting = {} }: Mutant, options: Options, seeds: readonly number[]): Hunt {
  const { nodes = options.nodes, seconds = options.seconds, ...others } = setting
  return { seeds, nodes, seconds, setting: others }
}
