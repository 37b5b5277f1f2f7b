// Finds the part of a file that undoes its migration.
import type { Headings } from './migrationText.ts'
import { commentsOf, lineEndsIn, statementsOf } from './tokens.ts'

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

interface Comment {
  readonly text: string
  readonly start: number
  readonly line: number
  readonly beginsLine: boolean
}

function commentsIn(sql: string): Comment[] {
  let [line, counted] = [0, 0]
  return commentsOf(sql).map(({ text, start }) => {
    line += lineEndsIn(sql.slice(counted, start))
    counted = start
    const beginsLine = sql.slice(sql.lastIndexOf('\n', start) + 1, start).trim() === ''
    return { text, start, line, beginsLine }
  })
}

function markerIn({ text, beginsLine }: Comment): boolean | undefined {
  const [, tool, direction, rest = ''] = MARKER.exec(text) ?? []
  if (direction === undefined || !beginsLine) return undefined
  const isMarker = tool !== undefined || AFTER_BARE_MARKER.test(rest) || rest.startsWith(':')
  return isMarker ? direction.toLowerCase() === 'down' : undefined
}

/** The headings that release 0.3 knew. Its logs replay with them: never change this. */
export const markersIn = (sql: string): Headings =>
  new Map(
    commentsIn(sql).flatMap((comment) => {
      const isDown = markerIn(comment)
      return isDown === undefined ? [] : [[comment.line, isDown] as const]
    }),
  )

const wordsOf = ({ text }: Comment): string =>
  (
    text
      .replace(/([a-z])([A-Z])/g, '$1 $2')
      .toLowerCase()
      .match(/\p{L}+/gu) ?? []
  )
    .filter((word) => !FILLERS.has(word))
    .join(' ')

/** Where a tool's marker begins the down part, other comments are only comments. */
function possibleHeadings(sql: string): Comment[] {
  const comments = commentsIn(sql)
  const ofTool = comments.filter(({ text }) => MARKER.exec(text)?.[1] !== undefined)
  const has = (isDown: boolean) => ofTool.some((comment) => markerIn(comment) === isDown)
  return has(false) && has(true) ? ofTool : comments
}

/** Reads the headings of tools and people. `unclear` is the first line, from 1, that may or may not begin a down part. */
export function headingsIn(sql: string): { headings: Headings; unclear: number | undefined } {
  const statements = statementsOf(sql).map((tokens) => [tokens[0]!.start, tokens.at(-1)!.end])
  const hasStatement = (from: number, to: number): boolean =>
    statements.some(([start, end]) => start! < to && end! > from)
  const isLiquibase = /^\s*--\s*liquibase formatted sql/i.test(sql)
  const headings = new Map<number, boolean>()
  const parts: { comment: Comment; isDown: boolean }[] = []
  const doubts: Comment[] = []
  for (const comment of possibleHeadings(sql)) {
    const isBetween = !hasStatement(comment.start, comment.start)
    const holdsOtherComments = /^\/\*[^]*\n\s*--/.test(comment.text)
    const words = isBetween && !isLiquibase && !holdsOtherComments ? wordsOf(comment) : ''
    const isDown = markerIn(comment) ?? (comment.beginsLine ? directionOf(words) : undefined)
    if (isDown !== undefined) {
      headings.set(comment.line, isDown)
      parts.push({ comment, isDown })
    } else if (parts.at(-1)?.isDown !== true && mayBeDown(comment, words)) doubts.push(comment)
  }
  const splitsForwardPart = ({ start }: Comment): boolean => {
    const from = parts.findLast(({ comment }) => comment.start < start)?.comment.start ?? 0
    const to = parts.find(({ comment }) => comment.start > start)?.comment.start ?? Infinity
    return hasStatement(from, start) && hasStatement(start, to)
  }
  // A note at the top, such as "Down: drop the table", would skip the whole file.
  const top = parts.every(({ isDown }) => isDown) ? parts[0]?.comment : undefined
  const skipsAll = top && !hasStatement(0, top.start) && hasStatement(top.start, Infinity)
  const unclear = skipsAll ? top : doubts.find(splitsForwardPart)
  return { headings, unclear: unclear && unclear.line + 1 }
}

const mayBeDown = ({ text }: Comment, words: string): boolean =>
  words !== '' && (MAYBE_DOWN.some((pattern) => pattern.test(words)) || STRESSED_DOWN.test(text))

const directionOf = (words: string): boolean | undefined =>
  DOWN.test(words) ? true : UP.test(words) ? false : undefined
