// Reads the comments of a migration. Logs replay with these words and patterns: never change them.
import { commentsOf, lineEndsIn } from '../statements/tokens.ts'

/** The markers of dbmate, goose, sql-migrate and the package `sqlite`. */
const MARKER = /^--+\s*(migrate:|\+goose\s+|\+migrate\s+)?(up|down)\b(.*)/i
/** What can follow a bare "up" or "down", so that a sentence which begins with that word is no marker. */
const AFTER_BARE_MARKER = /^(\s*migrations?)?[\s-]*$/i

/** Words that people put around the direction. */
const FILLERS = new Set(
  'migrate migration migrations goose sql script section part step steps statements begin start the below'.split(
    ' ',
  ),
)
const UP = /^(up|ups|upgrade|forward)$/
const DOWN = /^(down|downs|downgrade|create above drop)$/
/** A forward part can undo an earlier migration, so these words prove nothing. */
const MAYBE_DOWN = [
  /^(to |for )?(down|downgrade|undo|rollback|roll back|revert|reverse|reversal|backwards?|teardown)\b/,
  /\b(down|downgrade|undo|rollback|roll back|revert)$/,
  /\b(undo|revert|revers|rollback|roll\w* back)\w* (this|above|everything|all( of)? (this|above)|up)$/,
]
/** A direction in capitals or brackets stands out from any sentence. */
const STRESSED_DOWN = /\b(DOWN|DOWNGRADE|UNDO|ROLLBACK)\b|[([]([Dd]own|[Uu]ndo|[Rr]ollback)[)\]]/

export interface Comment {
  readonly text: string
  readonly start: number
  readonly line: number
  readonly beginsLine: boolean
}

export function commentsIn(sql: string): Comment[] {
  let [line, counted] = [0, 0]
  return commentsOf(sql).map(({ text, start }) => {
    line += lineEndsIn(sql.slice(counted, start))
    counted = start
    const beginsLine = sql.slice(sql.lastIndexOf('\n', start) + 1, start).trim() === ''
    return { text, start, line, beginsLine }
  })
}

export function markerIn({ text, beginsLine }: Comment): boolean | undefined {
  const [, tool, direction, rest = ''] = MARKER.exec(text) ?? []
  if (direction === undefined || !beginsLine) return undefined
  const isMarker = tool !== undefined || AFTER_BARE_MARKER.test(rest) || rest.startsWith(':')
  return isMarker ? direction.toLowerCase() === 'down' : undefined
}

export const namesTool = ({ text }: Comment): boolean => MARKER.exec(text)?.[1] !== undefined

export const wordsOf = ({ text }: Comment): string =>
  (
    text
      .replace(/([a-z])([A-Z])/g, '$1 $2')
      .toLowerCase()
      .match(/\p{L}+/gu) ?? []
  )
    .filter((word) => !FILLERS.has(word))
    .join(' ')

export const mayBeDown = ({ text }: Comment, words: string): boolean =>
  words !== '' && (MAYBE_DOWN.some((pattern) => pattern.test(words)) || STRESSED_DOWN.test(text))

export const directionOf = (words: string): boolean | undefined =>
  DOWN.test(words) ? true : UP.test(words) ? false : undefined
