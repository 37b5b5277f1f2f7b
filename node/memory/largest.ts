import { quoteName, type MemoryUse } from '../../lib/support/memoryUses.ts'
import { printable } from '../../lib/support/printable.ts'
import type { Facts } from '../machines/common/facts.ts'
import type { MachineDriver } from '../machines/driver.ts'
import { measureState, sumOf } from './stateUses.ts'

/** What a node holds in memory. */
export interface Holdings {
  readonly machine: object
  readonly driver: Pick<MachineDriver<never, unknown>, 'facts' | 'reducer'>
  readonly log: Pick<MemoryUse, 'count' | 'bytes'>
}

/** Estimates can be half the truth, and code takes memory too. A smaller share is not what fills the memory. */
const SMALL_SHARE = 1 / 5

const LOG = {
  name: 'the log',
  unit: 'entries',
  remedy: 'only lower snapshotBytes and snapshotTailBytes shrink',
}

/** A session without its results. */
const SESSION_BYTES = 530

/**
 * Says in a phrase what takes most of the `used` bytes, from samples. It can quote the application's data.
 * Returns nothing if the samples explain little, or for a state that it cannot read.
 */
export function describeLargest(holdings: Holdings, used: number): string | undefined {
  try {
    const { bytes, largest } = measure(holdings)
    if (largest === undefined || bytes < SMALL_SHARE * used) return undefined
    // A sample of rows that refer to each other counts them all, for each row.
    if (used > 0 && SMALL_SHARE * largest.bytes > used) return undefined
    const { name, count, unit } = largest
    const remedy = largest.remedy === undefined ? '' : `, which ${largest.remedy}`
    return `the largest is ${printable(name)}, with ${formatCount(count)} ${unit} and about ${formatSize(largest.bytes)}${remedy}`
  } catch {
    // A proxy in the state has thrown, and the warning matters more than its detail.
    return undefined
  }
}

export const describeOwn = (held: number): string =>
  `the cluster's data takes only about ${formatSize(held)}, and the application's own objects take the rest`

/** What a node holds beside its state, from counters. */
export function bytesBesideState({ driver, log }: Holdings): number {
  const facts = driver.facts()
  return log.bytes + ofSessions(facts).bytes + facts.outbox.size
}

function measure({ machine, driver, log }: Holdings) {
  const facts = driver.facts()
  const state = driver.reducer && measureState(machine, driver.reducer.view().state)
  const others = [{ ...log, ...LOG }, ofSessions(facts), ofOutbox(facts)]
  return {
    bytes: (state?.bytes ?? 0) + sumOf(others).bytes,
    largest: sumOf(state?.largest ? [state.largest, ...others] : others).largest,
  }
}

const ofSessions = ({ sessions }: Facts): MemoryUse => ({
  name: 'the list of sessions',
  count: sessions.size,
  unit: 'sessions',
  bytes: sessions.size * SESSION_BYTES + sessions.resultBytes,
})

/** A consumer before the base was given up, and holds back nothing. */
function ofOutbox({ outbox, consumers }: Facts): MemoryUse {
  const [slowest] = [...consumers.positions]
    .filter(([, index]) => index >= outbox.base)
    .sort(([, a], [, b]) => a - b)
  return {
    name: `the backlog of ${slowest ? `the consumer ${quoteName(slowest[0])}` : 'consumers'}`,
    count: outbox.countAfter(outbox.base),
    unit: 'commits',
    bytes: outbox.size,
  }
}

/** `toLocaleString` would load the data of a locale into a full process. */
const formatCount = (count: number): string => String(count).replace(/\B(?=(\d{3})+$)/g, ',')

const formatSize = (bytes: number): string =>
  `${formatCount(Math.max(1, Math.round(bytes / 1e6)))} MB`
