import type { NodeId } from '../../../lib/protocol/types.ts'
import { Prng } from '../../../extensions/testing/prng.ts'
import { survivable, type ChaosOptions } from '../faults/chaos.ts'
import type { FaultEvent } from '../faults/faults.ts'
import { drawSnapshotProfile, type SnapshotProfile } from './snapshotProfile.ts'
import type { StoreOptions } from '../workload/store.ts'
import type { FaultType } from '../faults/randomFault.ts'

/** Random settings of one run. */
export interface RunProfile extends Omit<SnapshotProfile, 'options'> {
  readonly options: Partial<StoreOptions>
}

/**
 * Draws the settings of a run. Some runs use leases for reads, short sessions, forwarding, shortcuts, or fingerprints of
 * the state.
 */
export function drawProfile(seed: number, maxClockDrift: number | undefined): RunProfile {
  const snapshots = drawSnapshotProfile(new Prng(seed, 'snapshots'))
  const leases = maxClockDrift === undefined ? {} : { leaseReads: true, maxClockDrift }
  const fingerprintEntries = drawFingerprintEntries(new Prng(seed, 'fingerprints'))
  const calls = { ...drawSessionOptions(seed), ...drawForwardOptions(seed), fingerprintEntries }
  const shortcuts = new Prng(seed, 'shortcuts').is(0.5)
  const options = { ...snapshots.options, ...calls, ...leases, shortcuts }
  return { ...snapshots, options }
}

/**
 * Runs with shortcuts have the timing of production. In half of them, some servers have the exact timeouts of earlier
 * versions, as during an upgrade.
 */
export const hasOldTiming = (seed: number, id: NodeId): boolean =>
  new Prng(seed, 'timing').is(0.5) && new Prng(seed, `timing ${id}`).is(0.5)

/** Number of entries between two fingerprints. Most runs never reach it. */
const drawFingerprintEntries = (chance: Prng): number =>
  chance.is(0.6) ? 1_000_000 : Math.round(60 ** chance.next())

/**
 * Enables forwarding in some runs. In a part of them so few messages are allowed in flight that others are
 * declined.
 */
function drawForwardOptions(seed: number): Pick<StoreOptions, 'forward' | 'maxInflightMessages'> {
  const chance = new Prng(seed, 'forwarding')
  if (chance.is(0.6)) return {}
  return { forward: true, ...(chance.is(0.3) && { maxInflightMessages: chance.whole(1, 3) }) }
}

type SessionOptions = Partial<
  Pick<StoreOptions, 'maxSessions' | 'maxOpenProposals' | 'sessionEntries'>
>

/** Sessions that expire before their clients have finished. */
function drawSessionOptions(seed: number): SessionOptions {
  const chance = new Prng(seed, 'sessions')
  if (chance.is(0.7)) return {}
  return {
    maxSessions: chance.whole(3, 12),
    maxOpenProposals: chance.whole(2, 20),
    sessionEntries: chance.whole(10, 500),
  }
}

/** Probability that a run uses leases. The speed of clocks then differs by a limited amount. */
const LEASE_PROBABILITY = 0.4

/**
 * How much faster the fastest clock may run than the slowest; `undefined` in a run without leases. Leases are
 * off if the requested faults would break them.
 */
export function drawLeaseProfile(
  seed: number,
  faults: Pick<ChaosOptions, 'kinds'> | readonly FaultEvent[] | undefined,
): number | undefined {
  const chance = new Prng(seed, 'leases')
  const isOn = chance.is(LEASE_PROBABILITY)
  const drift = 0.02 * 50 ** chance.next()
  return isOn && faults !== undefined && areLeasesSafe(faults, drift) ? drift : undefined
}

function areLeasesSafe(
  faults: Pick<ChaosOptions, 'kinds'> | readonly FaultEvent[],
  drift: number,
): boolean {
  if (!('length' in faults)) return faults.kinds?.some(isClockFault) !== true
  const furthest = Math.sqrt(1 + drift) + 1e-9
  return faults.every(
    (fault) =>
      fault.type !== 'jump' &&
      (fault.type !== 'drift' || (fault.rate <= furthest && fault.rate >= 1 / furthest)),
  )
}

const isClockFault = (kind: FaultType): boolean => kind === 'jump' || kind === 'drift'

/** Faults of a run with leases: clocks drift within the limit and never jump. */
export const withoutClockJumps = (drift: number): Pick<ChaosOptions, 'kinds' | 'drift'> => ({
  kinds: survivable.filter((kind) => kind !== 'jump'),
  drift,
})
