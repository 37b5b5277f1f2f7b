import { asyncScheduler, type Observable } from 'rxjs'
import type { Millis } from '../../../lib/protocol/types.ts'
import { diffMarbles, type Marks } from './diffMarbles.ts'

/** A character of a marble diagram and its time. */
export type DrawnEvent = readonly [at: Millis, character: string]

/** Characters for the completion and the error of a stream. */
export const END = '|'
export const ERROR = '#'

/** The expected diagram. */
interface ExpectedDiagram {
  readonly changes: readonly DrawnEvent[]
  /** Length in ms. */
  readonly length: Millis
  readonly draw: (changes: readonly DrawnEvent[]) => Marks
}

/** Compares the stream with the diagram twice: at the end of the diagram, and when the stream ends. */
export function compareStream(
  { changes: expected, length, draw }: ExpectedDiagram,
  letter$: Observable<string>,
  fail: (text: string) => void,
): void {
  const start = asyncScheduler.now()
  const seen: DrawnEvent[] = []
  const note = (character: string): number => seen.push([asyncScheduler.now() - start, character])
  const compare = (until: Millis): void => {
    const text = diffMarbles(draw(expected), draw(seen.filter(([at]) => at < until)))
    if (text !== undefined) fail(text)
  }
  letter$.subscribe({
    next: (character) => {
      note(character)
      // An empty diagram has no end at which to compare.
      if (length === 0) asyncScheduler.schedule(() => compare(Infinity))
    },
    error: () => {
      note(ERROR)
      asyncScheduler.schedule(() => compare(Infinity))
    },
    complete: () => {
      if (expected.some(([, character]) => character === END)) note(END)
      asyncScheduler.schedule(() => compare(Infinity))
    },
  })
  asyncScheduler.schedule(() => compare(length), length)
}

/** Returns a function that creates errors whose stack begins at the call of `caller`. */
export function errorsAt(caller: (...args: never[]) => void): (message: string) => Error {
  const here = new Error()
  Error.captureStackTrace?.(here, caller)
  return (message) => {
    const error = new Error(message)
    error.stack = String(here.stack).replace(/^.*/, () => `Error: ${message}`)
    return error
  }
}
