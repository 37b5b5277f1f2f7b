// What the tools that write folders of migrations mean by their names.
import type { Layout } from './downParts.ts'
import { statementsOf } from '../statements/tokens.ts'

const FLYWAY = /^V(\d+(?:[._]\d+)*)(?=__|\.sql$)/
const DIESEL = /^(\d{4}-\d\d-\d\d-\d{6})(?=.*\/up\.sql$)/
const DOTTED = /^(v?)(\d+(?:\.\d+)*)/i

/** Puts 2 before 10, in every locale. */
const padded = (name: string): string => name.replace(/\d+/g, (n) => n.padStart(24, '0'))

const by =
  (keyOf: (name: string) => string) =>
  (a: string, b: string): number =>
    `${keyOf(a)} ${a}` < `${keyOf(b)} ${b}` ? -1 : 1

/** The order of release 0.3. Its logs replay with it: never change this. */
export const byName = by(padded)

/** Prisma compares the names of its subfolders as texts, so it runs 10 before 2. */
export const byLetters = by((name) => name.split('/')[0]!)

/** Puts 2 before 2.1: a space ends the version, and sorts before the dot. */
export const byVersion = by((name) =>
  padded(
    name
      .replace(FLYWAY, (version) => version.replaceAll('_', '.'))
      .replace(DIESEL, (version) => version.replaceAll('-', ''))
      .replace(DOTTED, '$1$2 '),
  ),
)

export const NEEDS_CODE =
  'runs only in its own tool: replace it by a .sql file in this folder, or by a function in `migrations`'

const versionOf = (name: string): string | undefined =>
  FLYWAY.exec(name)?.[1]!
    .replace(/\d+/g, (n) => String(BigInt(n)))
    .replaceAll('_', '.')
    .replace(/(\.0)+$/, '')

const UNDOING = /[-_.](down(grade)?|undo|rollback|revert|reverse|backwards?)(?=\.sql$)/i
const DOING = /[-_.](up(grade)?|do|apply|deploy|migrate|forwards?)(?=\.sql$)/i
const TOOL_MARKER = /^--\s*(\+goose\s+|migrate:)up\b/im

const FORWARD_ONLY = /[./]up\.sql$|^\d+\.do\./i

/** What a file has in common with the one that undoes it. */
const stemOf = (name: string): string =>
  /^[UV]([\d._]+?__)/.exec(name)?.[1] ??
  name.toLowerCase().replace(/(\/.*|((^|[-_.])(up|down)|\.rollback)?\.sql)$/, '')

export const layoutOf = (
  name: string,
  undoFiles: readonly string[],
  hasJournal: boolean,
): Layout => ({
  isForwardOnly:
    FORWARD_ONLY.test(name) ||
    undoFiles.some((undo) =>
      [stemOf(name), name.toLowerCase().slice(0, -'.sql'.length)].includes(stemOf(undo)),
    ),
  runsWhole: hasJournal || FLYWAY.test(name) || name.endsWith('/migration.sql'),
  hasUndoFiles: undoFiles.length > 0,
})

/** Returns why this file may be no migration at all. `texts` has all files of SQL. */
export function doubtOfName(name: string, texts: ReadonlyMap<string, string>): string | undefined {
  const stem = name.replace(UNDOING, '')
  const undone =
    stem !== name &&
    [...texts.keys()].find((other) => other === stem || other.replace(DOING, '') === stem)
  if (undone)
    return `it may undo ${undone}: end its name with .down.sql, or else give it a number of its own`
  if (/^v?\d/i.test(name)) return undefined
  // These tools never run a file without a number.
  const isOfTool = [...texts].some(
    ([other, text]) => FLYWAY.test(other) || (/^\d/.test(other) && TOOL_MARKER.test(text)),
  )
  return isOfTool ? 'it has no number: give it one, or move it out of this folder' : undefined
}

/** Returns why only its own tool can run this file at this place. `later` and `all` are names of files. */
export function needOfTool(
  name: string,
  text: string,
  later: readonly string[],
  all: readonly string[],
): string | undefined {
  const version = versionOf(name)
  const twin = version && later.find((other) => versionOf(other) === version)
  if (twin) return `${twin} has the same version: give each file its own`
  const isFlywayExtra = /^(R__|B\d[\d._]*__|(before|after)[A-Z]\w*\.sql$)/.test(name)
  if (isFlywayExtra && all.some((other) => FLYWAY.test(other)))
    return 'Flyway decides when this file runs: give it a version, as in V7__views.sql, or remove it'
  if (version !== undefined || /^--\s*\+goose\s+envsub\s+on/im.test(text)) {
    const code = statementsOf(text).map((tokens) =>
      tokens.map(({ start, end }) => text.slice(start, end)).join(''),
    )
    const placeholder = /\$\{[\w:.-]+\}/.exec(code.join())?.[0]
    if (placeholder)
      return `only its own tool fills in ${placeholder}: write the value into the file`
  }
  // This is how yoyo orders its files.
  const needed = /^--\s*depends:(.*)/m.exec(text)?.[1]!.trim().split(/\s+/) ?? []
  const early = later.find((other) => needed.includes(other.replace(/\.\w+$/, '')))
  return early && `it depends on ${early}, which comes later: number the files in their order`
}
