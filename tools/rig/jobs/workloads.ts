// The commands that jobs and firings put into a log, for counts and measurements without a cluster.
import { coordination } from 'rxraft/coordination'
import {
  type Command,
  type QueryResult,
  type ResultOf,
} from '../../../extensions/coordination/protocol.ts'
import { SINCE } from '../../../extensions/coordination/rules.ts'
import type { DurableEntry } from '../../../lib/types/durableMachine.ts'

export interface Workload<C = readonly ['coordination', Command]> {
  readonly name: string
  /** The entries of each transaction. */
  readonly batches: readonly (readonly DurableEntry<C>[])[]
}

export const BATCH = 256

const [DUE, DAY] = [1_800_000_000_000, 86_400_000]
export const STAMP = { now: DUE, seed: 'ab'.repeat(16) }
const value = new Uint8Array(100).fill(120)
const timing = {
  when: '0 8 * * *',
  timeZone: 'UTC',
  missed: 'once',
  missedAfter: 60_000,
  overlap: 'skip',
} as const
const worker = {
  type: 'work',
  session: { id: 'worker', label: 'worker', timeout: 10_000 },
  keep: BATCH,
  onceFor: 0,
  at: DUE,
} as const

/** Each workload continues the one before, and concerns `rounds` times `BATCH` jobs or schedules. The first only prepares. */
export function workloads(rounds: number): Workload[] {
  const machine = coordination.coordination
  let [state, index] = [machine.initial, 1]
  let batches: Workload['batches'][number][] = []
  const apply = (...commands: Command[]) => {
    const entries = commands.map((command) => ({
      index: ++index,
      term: 1,
      stamp: STAMP,
      command: ['coordination', command] as const,
    }))
    batches.push(entries)
    return entries.map((entry) => {
      const [next, result] = machine.apply(state, entry.command[1], entry)
      state = next
      return result.value
    })
  }
  const workload = (name: string, step: (round: number) => unknown, steps = rounds): Workload => {
    batches = []
    for (let round = 0; round < steps; round++) step(round)
    return { name, batches }
  }
  const many = <T>(create: (i: number) => T): T[] =>
    Array.from({ length: BATCH }, (_, i) => create(i))
  let taken: ResultOf<'work'>['jobs'] = []
  const work = (name: string, take = BATCH) => {
    const reports = taken.map(([id, fence]) => ({ id, fence, result: new Uint8Array() }))
    taken = (apply({ ...worker, name, reports, take })[0] as ResultOf<'work'>).jobs
  }
  const schedule = (n: number): Command => ({
    type: 'setSchedule',
    name: 'reports',
    schedule: `customer-${n}`,
    timing,
    job: { value },
    after: DUE - DAY,
    next: DUE,
  })
  const fire = (at: number) => {
    const { due } = machine.query(state, {
      type: 'dueSchedules',
      now: at,
      from: [],
    }) as QueryResult<'dueSchedules'>
    apply({
      type: 'advanceSchedules',
      at,
      advances: due.map(({ number }) => [at, number, at, at + DAY, true]),
    })
  }
  const add: Command = { type: 'add', name: 'mails', jobs: [{ value }], at: DUE }
  return [
    workload('prepare', () => apply({ type: 'upgrade', rules: SINCE.boundedWork }), 1),
    workload('add a job', () => apply(...many(() => add))),
    workload('run a job', () => work('mails'), rounds + 1),
    workload('set a schedule', (round) => apply(...many((i) => schedule(round * BATCH + i)))),
    workload('first firing', () => fire(DUE)),
    workload('run the job of a firing', () => work('reports'), rounds + 1),
    workload('later firing', () => fire(DUE + DAY)),
  ]
}
