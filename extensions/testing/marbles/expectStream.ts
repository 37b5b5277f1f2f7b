import { asyncScheduler, map, tap, type Observable } from 'rxjs'
import type { TestScheduler } from 'rxjs/testing'
import { ConfigError, messageOf } from '../../../lib/protocol/errors.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'
import { refuseSurplus } from '../arguments.ts'
import { beginExpectation } from './expectation.ts'
import {
  compareStream,
  END,
  ERROR,
  errorsAt,
  isPrintable,
  refuseUnknown,
  UNKNOWN,
  type DrawnEvent,
} from './compareStream.ts'
import { describeValue } from './describeValue.ts'
import type { Marks } from './diffMarbles.ts'
import { parseMarbles } from './marbleParser.ts'
import { isAccepted } from './ownAssertion.ts'
import { isSameContent } from './sameContent.ts'

/** The value that each character stands for. */
type Values = Readonly<Record<string, unknown>>

/** An error explains no further values once it has so many lines about them. */
const MAX_LEGEND = 6

/**
 * Compares a stream with a marble diagram, inside `testScheduler.run()`. Works like RxJS's
 * `expectObservable`, but the error prints both diagrams one above the other.
 *
 * ```ts
 * const result$ = add$.pipe(propose(servers.node('a')))
 * expectStream(result$).toBe('----------------x----', { x: { count: 5 } })
 * ```
 *
 * A character stands for its value in `values`, or for itself as a string. `(ab)` is two values at once, `#` an error.
 * You can leave out `|`, the end. Spaces and times work as in RxJS's marbles. `c@3ms` is a value at that time
 * that takes no column, for where a group is in the way.
 *
 * A value matches if it has the same content, or if the scheduler's assertion accepts it, as for
 * `expect.objectContaining`. So does the error, if you give one as the third argument.
 * Without it, `#` stands for any error.
 *
 * Throws `ConfigError` for an invalid diagram.
 */
export function expectStream(stream$: Observable<unknown>): {
  toBe(picture: string, values?: Values, error?: unknown): void
} {
  refuseSurplus('expectStream', arguments.length, 1)
  const onCompared = beginExpectation('expectStream')
  return {
    toBe: function toBe(picture, given, expectedError) {
      const test = onCompared()
      refuseSurplus('toBe', arguments.length, 3)
      const values = given ?? {}
      refuseUnknown(picture, '5')
      checkUsed(picture, values, expectedError)
      const { frames, length } = parseMarbles('stream', picture)
      const changes = frames.flatMap(({ at, text }) =>
        [...text.replace(/[()]/g, '')].map((character): DrawnEvent => [at, character]),
      )
      const fail = errorsAt(toBe)
      const legend = new Set<string>()
      const onError = (error: unknown): void => {
        legend.add(legendLine(ERROR, messageOf(error)))
        if (expectedError === undefined || isSameContent(expectedError, error)) return
        if (isAccepted(test.scheduler, 'error', error, expectedError)) return
        asyncScheduler.schedule(() => {
          const text = `  expected  ${describeValue(expectedError)}\n  but was   ${describeValue(error)}`
          // Test runners print the fields in which these two differ.
          throw Object.assign(fail(`the error of the stream:\n${text}`), {
            expected: expectedError,
            actual: error,
          })
        })
      }
      const { letterOf, relabel } = lettering(test.scheduler, values, changes, legend)
      const letter$ = stream$.pipe(tap({ error: onError }), map(letterOf))
      compareStream(test, { changes, length, draw, relabel }, letter$, (text) =>
        fail(['the stream:', text, ...legend].join('\n')),
      )
    },
  }
}

const legendLine = (letter: string, text: string): string => `  ${letter} is     ${text}`

/** Finds the character of each value, and explains in `legend` the values that have none. */
function lettering(
  scheduler: TestScheduler,
  values: Values,
  changes: readonly DrawnEvent[],
  legend: Set<string>,
) {
  const unknown = new Map<number, unknown>()
  const accepts = (letter: string, value: unknown): boolean =>
    isAccepted(scheduler, 'value', value, valueOf(letter, values))
  const letterOf = (value: unknown, i: number): string => {
    const drawn = changes[i]?.[1]
    const letter = characterFor(value, values, drawn)
    if (letter === drawn || (isValue(drawn) && accepts(drawn, value))) return drawn
    if (letter === UNKNOWN) unknown.set(i, value)
    return letter
  }
  const explain = (value: unknown, drawn: string | undefined): string => {
    const letter = lettersOf(values).find((it) => accepts(it, value))
    if (letter === undefined && legend.size < MAX_LEGEND) {
      legend.add(legendLine(UNKNOWN, describeValue(value)))
      if (isValue(drawn)) legend.add(legendLine(drawn, describeValue(valueOf(drawn, values))))
    }
    return letter ?? UNKNOWN
  }
  const relabel = (seen: readonly DrawnEvent[]): DrawnEvent[] =>
    seen.map(([at, letter], i) => [
      at,
      unknown.has(i) ? explain(unknown.get(i), changes[i]?.[1]) : letter,
    ])
  return { letterOf, relabel }
}

const lettersOf = (values: Values, drawn?: string): string[] =>
  Object.keys(values).filter((letter) => letter === drawn || isPrintable(letter))

function checkUsed(picture: string, values: unknown, error: unknown): void {
  if (typeof values !== 'object' || isInstance(values, Error))
    throw new ConfigError(
      'values',
      values,
      'an object such as { x: 5 }: an error is the third argument',
    )
  if (error !== undefined && !picture.includes(ERROR))
    throw new ConfigError('the diagram', picture, `one with ${ERROR}, because an error is expected`)
}

const isValue = (drawn: string | undefined): drawn is string =>
  drawn !== undefined && ![END, ERROR].includes(drawn)

const valueOf = (letter: string, values: Values): unknown =>
  Object.hasOwn(values, letter) ? values[letter] : letter

/** Prefers `drawn`, the character that the diagram has for this value, because several can stand for equal values. */
function characterFor(value: unknown, values: Values, drawn: string | undefined): string {
  const letters = lettersOf(values, drawn)
  const matches = (letter: string): boolean => isSameContent(values[letter], value)
  if (drawn !== undefined && letters.includes(drawn) && matches(drawn)) return drawn
  const isLetter =
    typeof value === 'string' &&
    (isPrintable(value) || (value === drawn && isValue(drawn))) &&
    !Object.hasOwn(values, value)
  return letters.find(matches) ?? (isLetter ? value : UNKNOWN)
}

/** Draws one column per ms. A value that arrives within the width of a previous group is drawn with its time. */
function draw(changes: readonly DrawnEvent[]): Marks {
  const columns = new Map<number, string>()
  for (const [at, character] of changes) {
    const column = Math.floor(at)
    columns.set(column, (columns.get(column) ?? '') + character)
  }
  const marks: [number, string][] = []
  let next = 0
  for (const [column, text] of columns) {
    const group = text.length === 1 ? text : `(${text})`
    if (column < next) marks.at(-1)![1] = `${marks.at(-1)![1].trimEnd()} ${group}@${column}ms `
    else {
      next = column
      for (const character of group.split('')) marks.push([next++, character])
    }
  }
  return marks
}
