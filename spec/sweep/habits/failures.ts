// A failure that the application has handled does not end the process, and any other one does.
import { StorageError } from 'rxraft'
import { isCall, isObservable } from '../member.ts'
import { pass, uncaught } from '../world/clock.ts'
import type { Habits } from './habit.ts'

const isFailure = (error: unknown): boolean =>
  error instanceof StorageError || (error instanceof Error && isFailure(error.cause))

export const failures: Habits = {
  'sole observer of the failure': {
    when: ({ state, plain }) => state.name.endsWith('fails later') && isFailure(plain.error),
    begin(cell) {
      cell.world.watchdog.unsubscribe()
      cell.watch(cell.open())
    },
  },
  'gives up a call before the failure': {
    when: ({ state, member }) =>
      state.name.endsWith('fails later') && isCall(member) && isObservable(member),
    begin(cell) {
      const { watchdog, cluster } = cell.world
      watchdog.unsubscribe()
      cell.watch(cell.open()).unsubscribe()
      return async () => {
        await pass(10)
        const at = uncaught.indexOf(cluster.cause)
        if (at < 0) cell.fault('hides a failure that nobody has handled')
        else uncaught.splice(at, 1)
      }
    },
  },
}
