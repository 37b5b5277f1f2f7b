import {
  audit,
  filter,
  map,
  pipe,
  tap,
  timer,
  type OperatorFunction,
  type SchedulerLike,
} from 'rxjs'
import type { Applied, AppliedBatch, Step } from 'rxraft'
import type { Commits } from '../report.ts'

/** Number of commits in a minute up to which each one is reported at once, with its key. */
const FEW = 60

/** Characters of a key that fit beside its marble. Keys differ most at their end. */
const MAX_KEY_LENGTH = 24

/** Milliseconds in which commits count as one report. */
const AT_ONCE = 50
const SECOND = 1_000

/** The names to show beside a command, such as its key. `undefined` if the command is no write. */
export type NamesOf = (command: unknown) => readonly string[] | undefined

/**
 * Emits the writes that were applied, second by second. Single ones come at once. `recent` returns
 * how many there were in the last minute.
 */
export const commitsBySecond = (
  recent: () => number,
  scheduler: SchedulerLike,
  namesOf: NamesOf,
): OperatorFunction<Step, Commits> => {
  let pending: Commits | undefined
  let wasCaughtUp = false
  return pipe(
    // After a restart, a server applies old entries again.
    filter(({ applied, state }) => {
      const isNew = wasCaughtUp
      wasCaughtUp = state.catchUp === 'done'
      return isNew && applied.length > 0
    }),
    tap(({ applied }) => {
      for (const batch of applied) pending = sumOf(pending, batch, scheduler.now(), namesOf)
    }),
    filter(() => pending !== undefined),
    audit(() => {
      const isQuiet = pending!.count + recent() <= FEW
      return timer(isQuiet ? AT_ONCE : SECOND - (scheduler.now() % SECOND), scheduler)
    }),
    map(() => {
      const { keys, ...sum } = pending!
      pending = undefined
      return keys === undefined || sum.count + recent() > FEW ? sum : { ...sum, keys }
    }),
  )
}

function sumOf(
  sum: Commits | undefined,
  { batch, results }: AppliedBatch,
  at: number,
  namesOf: NamesOf,
): Commits | undefined {
  const applied = results as readonly Applied<unknown, unknown>[]
  // Entries that only contain the time are no writes. They come alone.
  const first = applied[0]
  if (first === undefined || (applied.length === 1 && !namesOf(first.command))) return sum
  const count = applied.length + (sum?.count ?? 0)
  const keys =
    count <= FEW
      ? [
          ...(sum?.keys ?? []),
          ...applied.flatMap(({ command }) => namesOf(command) ?? []).map(shorten),
        ]
      : undefined
  return {
    // A timer that is late must not move the whole sum into the next second.
    at: sum === undefined ? at : Math.min(at, sum.at - (sum.at % SECOND) + SECOND - 1),
    index: applied.at(-1)!.index,
    term: batch.term,
    count,
    bytes: batch.bytes.length + (sum?.bytes ?? 0),
    ...(keys && { keys }),
  }
}

const shorten = (key: string): string =>
  key.length > MAX_KEY_LENGTH ? `…${key.slice(1 - MAX_KEY_LENGTH)}` : key
