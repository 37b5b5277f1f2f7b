// An application whose commands are little programs of rows, jobs, savepoints and throws.

import { combine, type ApplyContext, type PartContext } from 'rxraft'
import { coordination, enqueue, type JobOptions } from 'rxraft/coordination'
import { sqlite, type Database, type ReadonlyDatabase } from 'rxraft/machine/sqlite'
import { NAMES } from './commands.ts'

type Step =
  | { readonly type: 'row'; readonly value: number }
  | { readonly type: 'job'; readonly queue: string; readonly options: JobOptions }
  | { readonly type: 'throw' }
  | { readonly type: 'savepoint'; readonly isCaught: boolean; readonly steps: readonly Step[] }

export interface Program {
  readonly steps: readonly Step[]
}

export function randomProgram(random: () => number, depth = 0): Program {
  const pick = <T>(...items: T[]): T => items[Math.floor(random() * items.length)]!
  const step = (): Step => {
    const chance = random()
    if (chance < 0.04 + 0.1 * depth) return { type: 'throw' }
    if (chance < 0.45 && depth < 3)
      return { type: 'savepoint', isCaught: random() < 0.8, ...randomProgram(random, depth + 1) }
    if (chance < 0.55) return { type: 'row', value: Math.floor(random() * 100) }
    const options = { delay: pick(0, 50, 3000), ...pick({}, { key: 'k' }, { once: 'o' }) }
    return { type: 'job', queue: pick(...NAMES), options }
  }
  return { steps: Array.from({ length: pick(1, 2, 4) }, step) }
}

/** The version that brings coordination. Before it, the programs leave out their jobs. */
export const SINCE = 2
const options = { main: 'app', since: { coordination: SINCE } } as const

function addJob(context: PartContext & { version?: number }, step: Step & { type: 'job' }) {
  return context.version! < SINCE ? [] : [enqueue(context, step.queue, 'x', step.options)]
}

/** Returns the ids of the jobs that stay. */
function run(db: Database, steps: readonly Step[], context: PartContext): number[] {
  return steps.flatMap((step) => {
    if (step.type === 'throw') throw new Error('planned')
    if (step.type === 'job') return addJob(context, step)
    if (step.type === 'row') return (db.run('insert into item (value) values (?)', step.value), [])
    try {
      return db.transaction(() => run(db, step.steps, context))
    } catch (error) {
      if (step.isCaught) return []
      throw error
    }
  })
}

export function onSqlite(path: string, version = SINCE) {
  const app = sqlite(path, {
    migrations: ['create table item (value)', 'alter table item add note'].slice(0, version),
    apply: (db, { steps }: Program, context) => run(db, steps, context),
    query: (db: ReadonlyDatabase, _: 'rows') =>
      db.values<number[]>('select value from item order by rowid').flat(),
  })
  return version < SINCE ? app : combine({ app, ...coordination }, options)
}

/** The rows and jobs that a program leaves, up to a throw that nothing catches. */
function lasting(steps: readonly Step[]): Step[] {
  const kept = steps.flatMap((step) => {
    if (step.type !== 'savepoint') return [step]
    const inner = lasting(step.steps)
    return step.isCaught && inner.at(-1)?.type === 'throw' ? [] : inner
  })
  return kept.slice(0, kept.findIndex(({ type }) => type === 'throw') + 1 || undefined)
}

/** The same application as a reducer, which never takes a step that a savepoint undoes. */
export const inMemory = combine(
  {
    app: {
      initial: [] as number[],
      apply(rows: number[], { steps }: Program, context: ApplyContext): [number[], number[]] {
        const kept = lasting(steps)
        const ids = kept.flatMap((step) => (step.type === 'job' ? addJob(context, step) : []))
        if (kept.at(-1)?.type === 'throw') throw new Error('planned')
        return [[...rows, ...kept.flatMap((step) => (step.type === 'row' ? step.value : []))], ids]
      },
      query: (rows: number[], _: 'rows') => rows,
    },
    ...coordination,
  },
  options,
)
