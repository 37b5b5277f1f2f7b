// Finds the part of a file that undoes its migration. Only a marker skips SQL. Any other comment can at most refuse
// the file, and only while neither a marker nor the layout of the folder says where down parts are.
import {
  commentsIn,
  directionOf,
  markerIn,
  mayBeDown,
  namesTool,
  wordsOf,
  type Comment,
} from './comments.ts'
import type { Parts } from './migrationText.ts'
import { hasAt, hasOneAt, statementsOf, type Token } from '../statements/tokens.ts'

/** What the names in a folder say about one of its files. */
export interface Layout {
  /** Its name says "up", or another file undoes it. */
  readonly isForwardOnly: boolean
  /** Its tool runs the whole file, as drizzle-kit, Prisma and Flyway do. */
  readonly runsWhole: boolean
  /** The folder keeps down parts in files of their own. */
  readonly hasUndoFiles: boolean
}

type Statement = readonly Token[]

interface Marker extends Comment {
  readonly isDown: boolean
}

/** The markers of Play, tern and Liquibase, which keeps its down parts within comments. */
const OTHER_UP = /^--+\s*(!Ups\s*$|liquibase formatted sql)/i
const OTHER_DOWN = /^--+\s*(!Downs|create above \/ drop below -+)\s*$/i

function ofTool(comment: Comment): boolean | undefined {
  if (namesTool(comment)) return markerIn(comment)
  return OTHER_DOWN.test(comment.text) ? true : OTHER_UP.test(comment.text) ? false : undefined
}

/** `-- Up` and `-- Down`, as the package `sqlite` has them. A sentence after a colon makes them prose. */
const plain = (comment: Comment): boolean | undefined =>
  comment.text.includes(':') && decorated(comment) === undefined ? undefined : markerIn(comment)

const DIRECTION = /^(?:migrations?|migrate|goose)?(up|down)(?:migrations?|script|section)?$/

/** The same two words in a frame, such as `-- ==== Down ====`. */
function decorated({ text }: Comment): boolean | undefined {
  const direction = DIRECTION.exec(text.toLowerCase().replace(/\P{L}/gu, ''))?.[1]
  return direction === undefined ? undefined : direction === 'down'
}

const holdsComments = ({ text }: Comment): boolean => /^\/\*[^]*\n\s*--/.test(text)

const isBetween = (statements: readonly Statement[], { start }: Comment): boolean =>
  !statements.some((tokens) => tokens[0]!.start < start && tokens.at(-1)!.end > start)

const markersAmong = (comments: readonly Comment[], read: typeof plain): Marker[] =>
  comments.flatMap((comment) => {
    const isDown = comment.beginsLine ? read(comment) : undefined
    return isDown === undefined ? [] : [{ ...comment, isDown }]
  })

const hasDown = (markers: readonly Marker[]): boolean => markers.some(({ isDown }) => isDown)
const hasUp = (markers: readonly Marker[]): boolean => markers.some(({ isDown }) => !isDown)

/** The first kind of marker that the file has is the only one that counts in it. */
export function partsOf(sql: string, layout: Layout): Parts {
  const [comments, statements] = [commentsIn(sql), statementsOf(sql)]
  const between = comments.filter((it) => isBetween(statements, it) && !holdsComments(it))
  const named = markersAmong(comments, ofTool)
  const markers = named.length > 0 ? named : unnamedMarkers(comments, between, layout)
  const alone = new Set(between)
  const isSuspect = (comment: Comment): boolean => {
    const standsAlone = alone.has(comment)
    // Beside a tool's marker for "up", only a misspelt one for "down" is in doubt.
    if (named.length > 0)
      return standsAlone && decorated(comment) === true && mayUndo(statements, comment)
    const words = standsAlone ? wordsOf(comment) : ''
    if (markerIn(comment) ?? (comment.beginsLine && directionOf(words)))
      return isAtTop(statements, comment) || mayUndo(statements, comment)
    return !layout.runsWhole && mayBeDown(comment, words) && mayUndo(statements, comment)
  }
  const isSettled = hasDown(markers) || layout.isForwardOnly || layout.hasUndoFiles
  // A note at the top would skip the whole file.
  const skipsAll = hasUp(markers) ? undefined : markers.find((it) => isAtTop(statements, it))
  // Words that name no tool may be prose: a heading above SQL that only adds, or the end of a wrapped sentence.
  const mayBeProse = (marker: Marker): boolean =>
    named.length === 0 &&
    marker.isDown &&
    isAmidSql(statements, marker) &&
    (!mayUndo(statements, marker) || (!hasUp(markers) && followsProse(comments, marker)))
  const doubtful = skipsAll ?? markers.find(mayBeProse)
  const unclear = doubtful ?? (isSettled ? undefined : comments.find(isSuspect))
  return {
    headings: new Map(markers.map(({ line, isDown }) => [line, isDown])),
    unclear: unclear && unclear.line + 1,
  }
}

/** Words that name no tool count as a pair. `-- Down` also counts alone, unless it splits a statement or the file's tool ignores it. */
function unnamedMarkers(
  comments: readonly Comment[],
  between: readonly Comment[],
  { isForwardOnly, runsWhole }: Layout,
): Marker[] {
  if (isForwardOnly) return []
  const pair = [markersAmong(comments, plain), markersAmong(between, decorated)].find(
    (markers) =>
      hasUp(markers) &&
      hasDown(markers) &&
      between.some(({ start }) => start === markers[0]!.start),
  )
  return pair ?? (runsWhole ? [] : markersAmong(between, plain))
}

const isAtTop = ([first]: readonly Statement[], { start }: Comment): boolean =>
  first !== undefined && first[0]!.start > start

const isAmidSql = (statements: readonly Statement[], { start }: Comment): boolean =>
  statements.some(([first]) => first!.start < start) &&
  statements.some(([first]) => first!.start > start)

const followsProse = (comments: readonly Comment[], { line }: Comment): boolean =>
  comments.some((it) => it.line === line - 1 && it.beginsLine && wordsOf(it) !== '')

const removes = (tokens: Statement): boolean =>
  hasOneAt(tokens, 0, ['drop', 'delete']) || (hasAt(tokens, 0, 'alter') && !adds(tokens))

const adds = (tokens: Statement): boolean =>
  hasAt(tokens, 0, 'create') ||
  (hasAt(tokens, 0, 'insert', 'into') && !tokens.some((_, at) => hasAt(tokens, at, 'update'))) ||
  (hasAt(tokens, 0, 'alter') && hasAt(tokens, 3, 'add'))

/** SQL that only adds can undo only SQL that has removed something. */
function mayUndo(statements: readonly Statement[], { start }: Comment): boolean {
  const above = statements.filter((tokens) => tokens[0]!.start < start)
  const below = statements.filter((tokens) => tokens.at(-1)!.end > start)
  const splitsStatement = above.length + below.length > statements.length
  if (above.length === 0 || below.length === 0) return false
  return splitsStatement || above.some(removes) || !below.every(adds)
}
