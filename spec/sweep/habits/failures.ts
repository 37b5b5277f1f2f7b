// A failure that the application has handled does not end the process.
import { StorageError } from 'rxraft'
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
}
