// A migration from a file is still a string of SQL. Comments in it carry the file's name and its down part.
import { lineCommentsOf, lineEndsIn } from './tokens.ts'

const NAME = /^\/\* rxraft:file (.*?) \*\/ /
const DOWN_LINE = '--rxraft:down '

/** The markers of dbmate, goose, sql-migrate and the package `sqlite`. */
const MARKER = /^--+\s*(migrate:|\+goose\s+|\+migrate\s+)?(up|down)\b(.*)/i
/** What can follow a bare "up" or "down", so that a sentence which begins with that word is no marker. */
const AFTER_BARE_MARKER = /^(\s*migrations?)?[\s-]*$/i

/** Keeps the numbers of all lines. */
export function migrationOf(name: string, text: string): string {
  const markers = markersIn(text)
  let isDown = false
  const lines = text.split('\n').map((line, i) => {
    isDown = markers.get(i) ?? isDown
    return isDown ? DOWN_LINE + line : line
  })
  return `/* rxraft:file ${name.replace(/[*\n\r]/g, '?')} */ ${lines.join('\n')}`
}

/** For each line with a marker, whether it begins a down part. */
function markersIn(text: string): Map<number, boolean> {
  const markers = new Map<number, boolean>()
  for (const comment of lineCommentsOf(text)) {
    const [, tool, direction, rest = ''] = MARKER.exec(comment.text) ?? []
    if (direction === undefined) continue
    const before = text.slice(0, comment.start)
    if (before.slice(before.lastIndexOf('\n') + 1).trim() !== '') continue
    if (tool !== undefined || AFTER_BARE_MARKER.test(rest) || rest.startsWith(':'))
      markers.set(lineEndsIn(before), direction.toLowerCase() === 'down')
  }
  return markers
}

export const fileOf = (migration: string): string | undefined => NAME.exec(migration)?.[1]

/** The text as release 101af34 ran it. */
export const withDownPart = (migration: string): string =>
  migration.replace(NAME, '').replace(new RegExp(`(^|\n)${DOWN_LINE}`, 'g'), '$1')
