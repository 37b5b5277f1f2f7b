import type { Index, NodeId } from '../../../lib/protocol/types.ts'
import type { RequestId } from '../../../lib/types/node.ts'
import type { Prng } from '../../../extensions/testing/prng.ts'
import type { Bug, Command, Rules } from './books.ts'
import type { Feature, Preset } from './presets.ts'

export const NO_BUG: Bug = { risk: 0, effect: 'throws' }

export const changesResults = ({ effect }: Bug): boolean => effect === 'changes the result'

/** What lies outside of a cluster, and so outlasts a restore. */
export interface World {
  readonly preset: Preset
  readonly rules: Rules
  /** The bugs that deploys can bring. With one alone, no server may ever differ. */
  readonly bugs: readonly Bug[]
  /** Without invalid orders, some servers never have a failure. */
  readonly hasInvalidOrders: boolean
  /** The release that a starting server gets. */
  release: number
  /** The number of commands so far. */
  orders: number
  /** The saved index of each server's projection. */
  readonly projections: Map<NodeId, Index>
  /** The last cursor that each projection got, which names its cluster. */
  readonly cursors: Map<NodeId, string>
  /** Commands with an id of the caller's own, which it may send again at any time. */
  readonly requests: { readonly command: Command; readonly request: RequestId }[]
}

/** To throw on all orders is what a renamed command does. */
const THROWING = [0.25, 0.5, 1].map((risk): Bug => ({ risk, effect: 'throws' }))
const CHANGING = [0.25, 1].map((risk): Bug => ({ risk, effect: 'changes the result' }))

function drawBugs(chance: Prng): readonly Bug[] {
  const bugs = [NO_BUG, ...THROWING, ...(chance.is(0.5) ? CHANGING : [])]
  return chance.shuffle(bugs).slice(0, chance.whole(1, bugs.length))
}

export function drawWorld(preset: Preset, chance: Prng): World {
  const has = (feature: Feature): boolean => preset.features.includes(feature)
  const isDurable = preset.rules?.isDurable ?? chance.is(0.45)
  const bugs = preset.bugs ?? (has('bugs') ? drawBugs(chance) : [NO_BUG])
  const rules = {
    isDurable,
    isCombined: !isDurable && chance.is(0.65),
    hasFingerprints:
      !has('bugs') || has('strikes') || (bugs.some(changesResults) && chance.is(0.5)),
    clockSince: chance.pick([0, 1] as const),
    canUpgradeFail: has('failingUpgrades') && chance.is(0.6),
    tables: preset.tables,
    ...preset.rules,
  }
  return {
    preset,
    rules,
    bugs,
    hasInvalidOrders: !has('bugs') || chance.is(0.5),
    release: chance.pick([0, 0, 1]),
    orders: 0,
    projections: new Map(),
    cursors: new Map(),
    requests: [],
  }
}
