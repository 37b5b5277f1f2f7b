import type { Index, NodeId } from '../../../lib/types.ts'
import type { RequestId } from '../../../operators/types/node.ts'
import type { Prng } from '../profile/prng.ts'
import type { Command, Rules } from './books.ts'
import type { Feature, Preset } from './presets.ts'

/** What lies outside of a cluster, and so outlasts a restore. */
export interface World {
  readonly preset: Preset
  readonly rules: Rules
  /** The bugs that deploys can bring. With one alone, no server may ever differ. */
  readonly bugs: readonly number[]
  /** Without invalid orders, some servers never have a failure. */
  readonly hasInvalidOrders: boolean
  /** The release that a starting server gets. */
  release: number
  /** The number of commands so far. */
  orders: number
  /** The saved index of each server's projection. */
  readonly projections: Map<NodeId, Index>
  /** Commands with an id of the caller's own, which it may send again at any time. */
  readonly requests: { readonly command: Command; readonly request: RequestId }[]
}

/** Each bug throws on the orders with a lower `risk`: from none to all. */
const BUGS = [0, 0.25, 0.5, 1]

export function drawWorld(preset: Preset, chance: Prng): World {
  const has = (feature: Feature): boolean => preset.features.includes(feature)
  const isDurable = chance.is(0.45)
  const rules = {
    isDurable,
    isCombined: !isDurable && chance.is(0.65),
    hasFingerprints: !has('bugs') || has('strikes'),
    clockSince: chance.pick([0, 1] as const),
    canUpgradeFail: has('failingUpgrades') && chance.is(0.6),
    tables: preset.tables,
  }
  return {
    preset,
    rules,
    bugs: has('bugs') ? chance.shuffle(BUGS).slice(0, chance.whole(1, BUGS.length)) : [0],
    hasInvalidOrders: !has('bugs') || chance.is(0.5),
    release: chance.pick([0, 0, 1]),
    orders: 0,
    projections: new Map(),
    requests: [],
  }
}
