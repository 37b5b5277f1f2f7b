// Each wait obeys its signal.
import { OWN_ERROR, type Cell, type Seen } from '../cell.ts'
import type { Check, Habits } from './habit.ts'

const watchWith = (cell: Cell, signal: AbortSignal): Seen =>
  cell.watch(cell.open({ options: { signal } }))

function checkAborted(cell: Cell, seen: Seen): Check {
  const { handled } = cell
  setTimeout(() => seen.end ?? cell.fault('ignores its signal'), 1)
  return () => cell.handled > handled && cell.fault('works after its abort')
}

function openAndAbort(cell: Cell): Check {
  const controller = new AbortController()
  const seen = watchWith(cell, controller.signal)
  controller.abort(OWN_ERROR)
  return checkAborted(cell, seen)
}

export const signals: Habits = {
  'signal aborted before': {
    when: ({ member }) => member.takesSignal,
    begin: (cell) => checkAborted(cell, watchWith(cell, AbortSignal.abort(OWN_ERROR))),
  },
  'signal aborted after': {
    when: ({ member, plain }) => member.takesSignal && !plain.isAtOnce,
    begin: openAndAbort,
  },
  'signal aborted behind another call': {
    when: ({ member, state }) => member.takesSignal && /leaderless|unreachable/.test(state.name),
    begin(cell) {
      cell.watch(cell.open())
      return openAndAbort(cell)
    },
  },
}
