// What users of RxJS and of promises do with any member. To add a habit, add a row to its group.
import { checkCurrent, checkEnding } from '../oracle.ts'
import type { HabitGroup } from '../states.ts'
import { changes } from './changes.ts'
import { failures } from './failures.ts'
import type { Habit, Habits } from './habit.ts'
import { handlers } from './handlers.ts'
import { loops } from './loops.ts'
import { mistakes } from './mistakes.ts'
import { operators } from './operators.ts'
import { signals } from './signals.ts'
import { subscribers } from './subscribers.ts'

const GROUPS: Record<HabitGroup, Habits> = {
  operators,
  loops,
  subscribers,
  failures,
  signals,
  handlers,
  changes,
  mistakes,
}

export interface NamedHabit extends Habit {
  readonly name: string
  readonly group?: HabitGroup
}

/** Runs first for each member and state. What it sees tells which other habits can act there. */
export const PLAIN: NamedHabit = {
  name: 'plain',
  when: () => true,
  begin(cell) {
    const seen = cell.watch(cell.open())
    return () => {
      checkEnding(cell, seen)
      return checkCurrent(cell, seen)
    }
  },
}

export const HABITS: readonly NamedHabit[] = (Object.keys(GROUPS) as HabitGroup[]).flatMap(
  (group) => Object.entries(GROUPS[group]).map(([name, habit]) => ({ ...habit, name, group })),
)
