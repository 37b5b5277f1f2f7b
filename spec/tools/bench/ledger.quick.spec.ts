import { expect, it } from 'vitest'
import { Ledger } from '../../../tools/bench/longRun/ledger.ts'
import { FIRING_MS, rowOf, SCHEDULES, type Effect } from '../../../tools/bench/longRun/workload.ts'

const write = 5
const delivery: Effect = { type: 'delivery', write, index: 7 }
const job: Effect = { type: 'job', write }
const FIRINGS = SCHEDULES.flatMap((name) =>
  [1, 1 + FIRING_MS].map((due): Effect => ({ type: 'firing', name, due })),
)

interface Run {
  /** Of the write's error, if it has failed. */
  readonly outcome?: 'none' | 'unknown'
  /** How often the state has the write. */
  readonly count?: number
  readonly effects?: readonly Effect[]
  readonly firings?: readonly Effect[]
}

async function violationsOf(run: Run): Promise<string[]> {
  const { outcome, count = 1, effects = [delivery, job], firings = FIRINGS } = run
  const ledger = new Ledger()
  const error = Object.assign(new Error('failed'), { outcome })
  await ledger.onWrite(write, outcome ? Promise.reject(error) : Promise.resolve())
  for (const effect of [...effects, ...firings]) ledger.onEffect(effect)
  const rows = count === 0 ? [] : [[rowOf(write), { count, sum: count * write }] as const]
  const found = ledger.violations([rows], 0, 2 * FIRING_MS)
  return Object.keys(found).filter((name) => found[name] !== 0)
}

it.each<[string, Run]>([
  ['a write with all its effects', {}],
  ['handlers that run twice', { effects: [delivery, job, delivery, job, ...FIRINGS] }],
  ['an unknown outcome with an effect', { outcome: 'unknown' }],
  ['an unknown outcome without an effect', { outcome: 'unknown', count: 0, effects: [] }],
])('the ledger of the long run accepts %s', async (_, run) => {
  expect(await violationsOf(run)).toEqual([])
})

it.each<[string, Run]>([
  ['lost writes', { count: 0, effects: [] }],
  ['refused, but applied', { outcome: 'none' }],
  ['applied twice', { effects: [delivery, job, { ...delivery, index: 8 }] }],
  ['wrong rows', { count: 0 }],
  ['wrong rows', { count: 2 }],
  ['wrong rows', { outcome: 'unknown', effects: [] }],
  ['lost jobs', { effects: [delivery] }],
  ['jobs without a write', { outcome: 'none', count: 0, effects: [job] }],
  ['lost firings', { firings: FIRINGS.slice(1) }],
  ['lost firings', { firings: FIRINGS.slice(0, -1) }],
])('the ledger of the long run reports "%s" in case %#', async (violation, run) => {
  expect(await violationsOf(run)).toEqual([violation])
})
