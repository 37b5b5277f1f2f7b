import type { Cell, Seen } from '../cell.ts'
import { isObservable, type Member } from '../member.ts'
import type { State } from '../states.ts'
import { listItems, put } from '../world/machines.ts'

/** What is known before a habit runs. */
export interface Situation {
  readonly member: Member
  readonly state: State
  /** What a plain subscriber saw, and whether its handler was called. */
  readonly plain: Pick<Seen, 'values' | 'end' | 'error' | 'isAtOnce'> & {
    readonly isHandled: boolean
  }
}

/** Runs when the member has had its time. */
export type Check = () => unknown

export interface Habit {
  /** Leaves out the cells in which the habit would never act. */
  readonly when: (situation: Situation) => boolean | undefined
  readonly begin: (cell: Cell, plain: Situation['plain']) => Check | void
  /** RxJS reports the error of the habit's own subscriber. */
  readonly throws?: boolean
  /** The habit deserves a warning, and checks it. */
  readonly isMistake?: boolean
  /** Milliseconds for which the habit keeps a stop waiting. */
  readonly workMs?: number
}

export type Habits = Record<string, Habit>

export const isStream = ({ member }: Situation): boolean => isObservable(member)
export const emits = (it: Situation): boolean => isStream(it) && it.plain.values.length > 0
export const errors = (it: Situation): boolean => isStream(it) && it.plain.end === 'error'
export const handles = ({ plain }: Situation): boolean => plain.isHandled

/** The host serves, and nothing happens to it. */
export const isSteady = ({ state }: Situation): boolean =>
  state.outlook === 'serves' && !state.before && !state.later

/** Returns a function that acts only at its first call. */
export function once<T>(act: (value: unknown) => T): (value?: unknown) => T | undefined {
  let isDone = false
  return (value) => {
    if (isDone) return undefined
    isDone = true
    return act(value)
  }
}

/** Writes and reads, from inside a callback of the product. */
export function callBack(cell: Cell): Promise<void> {
  const { target } = cell.world
  return cell.expect(
    'a call from inside',
    target.apply(put()).then(() => target.read(listItems())),
  )
}
