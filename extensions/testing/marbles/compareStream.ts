import { asyncScheduler, type Observable } from 'rxjs'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import type { Millis } from '../../../lib/protocol/types.ts'
import { diffMarbles, type Marks } from './diffMarbles.ts'
import type { MarbleTest } from './marbleTest.ts'

/** A character of a marble diagram and its time. */
export type DrawnEvent = readonly [at: Millis, character: string]

/** Characters for the completion and the error of a stream. */
export const END = '|'
export const ERROR = '#'

/** Character for a value or a server that has no other. */
export const UNKNOWN = '?'

/** A `?` that was pasted from an error would pass for any value, so a diagram must give it a letter. */
export function refuseUnknown(picture: string, example: string): void {
  if (!picture.includes(UNKNOWN)) return
  const expected = `one with a letter in place of each ${UNKNOWN}, as in toBe('--x', { x: ${example} })`
  throw new ConfigError('the diagram', picture, expected)
}

/** Whether a text stays one marble when it is pasted between quotes. */
export const isPrintable = (text: string): boolean =>
  text.length === 1 && /[^-#|?()'\\\s\p{C}]/u.test(text)

/** The expected diagram. */
interface ExpectedDiagram {
  readonly changes: readonly DrawnEvent[]
  /** Length in ms. */
  readonly length: Millis
  readonly draw: (changes: readonly DrawnEvent[]) => Marks
  /** Finds better characters for an error. */
  readonly relabel?: (seen: readonly DrawnEvent[]) => readonly DrawnEvent[]
}

/**
 * Compares the stream with the diagram twice: at the end of the diagram, and when the stream ends. An error shows the whole stream.
 * Returns the time at which the diagram ends.
 */
export function compareStream(
  test: MarbleTest,
  { changes: expected, length, draw, relabel = (seen) => seen }: ExpectedDiagram,
  letter$: Observable<string>,
  errorOf: (text: string) => Error,
): Millis {
  const start = asyncScheduler.now()
  const [end = length] = expected.find(([, it]) => it === END || it === ERROR) ?? []
  test.assertedUntil = Math.max(test.assertedUntil, start + end)
  const seen: DrawnEvent[] = []
  const note = (character: string): void => {
    const [now, until] = [asyncScheduler.now(), start + length]
    const { overtimeAfter } = test
    if (overtimeAfter === undefined || (until > overtimeAfter && now < until))
      seen.push([now - start, character])
  }
  const differenceBefore = (until: Millis): string | undefined =>
    diffMarbles(draw(expected), draw(seen.filter(([at]) => at < until)))
  const compare = (until: Millis): void => {
    const text = differenceBefore(until)
    if (text !== undefined)
      test.fail(() => errorOf(diffMarbles(draw(expected), draw(relabel(seen))) ?? text))
  }
  const stream = { hasEnded: false, holdsSoFar: () => differenceBefore(Infinity) === undefined }
  const lastMarbleAt = start + (expected.at(-1)?.[0] ?? -Infinity)
  test.expected.push({ lastMarbleAt, until: start + end, stream })
  const onEnd = (): void => {
    stream.hasEnded = true
    asyncScheduler.schedule(() => compare(Infinity))
  }
  letter$.subscribe({
    next: (character) => {
      note(character)
      // An empty diagram has no end at which to compare.
      if (length === 0) asyncScheduler.schedule(() => compare(Infinity))
    },
    error: () => {
      note(ERROR)
      onEnd()
    },
    complete: () => {
      if (expected.some(([, character]) => character === END)) note(END)
      onEnd()
    },
  })
  asyncScheduler.schedule(() => compare(length), length)
  return start + end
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
