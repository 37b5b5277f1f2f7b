// Mistakes with which a schedule loses firings, or piles them up.
import type { Cell } from '../cell.ts'
import { pass, sleep } from '../world/clock.ts'
import { handles, isSteady, once, type Habits, type Situation } from './habit.ts'

/** Longer than the 3 s for which a successor may overlap, and than three firings. */
const LONG_MS = 4_500

/** A client writes each text only once in a process. */
let namesakes = 0

const isOnSchedule = (it: Situation) => it.member.isScheduled && isSteady(it)

const saysOnce = (cell: Cell, code: string) => async () => {
  const { warnings, cluster, client } = cell.world
  await pass(LONG_MS)
  const { length } = client ? warnings : cluster.notices.filter((it) => it === code)
  if (length !== 1) cell.fault(length === 0 ? 'says nothing' : 'warns more than once')
}

export const schedules: Habits = {
  'second schedule of the same name': {
    when: isOnSchedule,
    isMistake: true,
    begin(cell) {
      const name = cell.member.owner === 'queue' ? 'jobs:tick' : 'tick'
      const other = cell.world.coordinator.schedule(name, `${++namesakes % 60} 3 1 6 *`)
      for (const source of [cell.open(), other, other]) cell.watch(source)
      return saysOnce(cell, 'schedule-name-shared')
    },
  },
  'handler is slower than its schedule': {
    when: (it) => isOnSchedule(it) && handles(it) && it.state.host !== 'client',
    isMistake: true,
    begin(cell) {
      cell.watch(cell.open({ handle: once(() => sleep(LONG_MS)) }))
      return saysOnce(cell, 'schedule-backlog')
    },
  },
}
