// What a subscriber does inside its callbacks.
import { OWN_ERROR, type Cell, type Seen } from '../cell.ts'
import { checkCurrent, checkEmits } from '../oracle.ts'
import {
  callBack,
  emits,
  errors,
  isSteady,
  isStream,
  once,
  type Check,
  type Habits,
} from './habit.ts'

function raise(): never {
  throw OWN_ERROR
}

/** Adds a second subscriber, which must notice nothing of the first. */
function bystander(cell: Cell): Check | undefined {
  const { kind, isScheduled } = cell.member
  if ((kind !== 'view' && kind !== 'events') || isScheduled) return undefined
  const seen = cell.watch(cell.open())
  return () => {
    checkEmits(cell, seen)
    return checkCurrent(cell, seen)
  }
}

export const subscribers: Habits = {
  'unsubscribe in next': {
    when: emits,
    begin(cell) {
      let handled = Infinity
      cell.watch(cell.open(), {
        next(_, seen) {
          seen.unsubscribe()
          handled = cell.handled
        },
      })
      const checkBystander = bystander(cell)
      return () => {
        if (cell.handled > handled) cell.fault('works after unsubscribe')
        return checkBystander?.()
      }
    },
  },
  'resubscribe in next': {
    when: emits,
    begin(cell, plain) {
      const opened$ = cell.open()
      let second: Seen | undefined
      cell.watch(opened$, {
        next(_, first) {
          first.unsubscribe()
          second = cell.watch(opened$)
        },
      })
      return () => {
        if (second && plain.values.length > 1) checkEmits(cell, second)
        return second && checkCurrent(cell, second)
      }
    },
  },
  'call in next': {
    when: emits,
    begin(cell) {
      cell.watch(cell.open(), { next: once(() => callBack(cell)) })
      return bystander(cell)
    },
  },
  'call at the end': {
    when: (it) => isStream(it) && !!it.plain.end && !!it.state.later,
    begin: (cell) => void cell.watch(cell.open(), { end: () => callBack(cell) }),
  },
  'stop in next': {
    when: emits,
    begin: (cell) => void cell.watch(cell.open(), { next: once(cell.world.stop) }),
  },
  'stop in error': {
    when: (it) => errors(it) && (isSteady(it) || !!it.state.later),
    begin: (cell) => void cell.watch(cell.open(), { end: cell.world.stop }),
  },
  'disconnect in next': {
    when: (it) => emits(it) && isSteady(it) && it.state.host === 'node' && !it.state.inThread,
    begin: (cell) => void cell.watch(cell.open(), { next: once(() => cell.world.disconnect()) }),
  },
  'selector throws': {
    when: (it) => emits(it) && ['select', 'page'].includes(it.member.key),
    begin(cell) {
      const seen = cell.watch(cell.open({ changeArgs: (args) => args.with(0, raise) }))
      const checkBystander = bystander(cell)
      return () => {
        if (seen.error !== OWN_ERROR) cell.fault('hides the error of the selector')
        return checkBystander?.()
      }
    },
  },
  'subscriber throws': {
    when: emits,
    throws: true,
    begin(cell) {
      cell.watch(cell.open(), { next: raise, end: raise })
      return bystander(cell)
    },
  },
}
