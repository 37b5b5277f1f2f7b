// How earlier releases found the down part of a file. Their logs replay with it: never change this file.
import {
  commentsIn,
  directionOf,
  markerIn,
  mayBeDown,
  namesTool,
  wordsOf,
  type Comment,
} from '../migrations/comments.ts'
import type { Headings, Parts } from '../migrations/migrationText.ts'
import { statementsOf } from '../statements/tokens.ts'

/** The headings that release 0.3 knew. */
export const markersIn = (sql: string): Headings =>
  new Map(
    commentsIn(sql).flatMap((comment) => {
      const isDown = markerIn(comment)
      return isDown === undefined ? [] : [[comment.line, isDown] as const]
    }),
  )

/** Where a tool's marker begins the down part, other comments are only comments. */
function possibleHeadings(sql: string): Comment[] {
  const comments = commentsIn(sql)
  const ofTool = comments.filter(namesTool)
  const has = (isDown: boolean) => ofTool.some((comment) => markerIn(comment) === isDown)
  return has(false) && has(true) ? ofTool : comments
}

/** The headings that release 0.4 guessed from the words of any comment. */
export function guessedParts(sql: string): Parts {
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
