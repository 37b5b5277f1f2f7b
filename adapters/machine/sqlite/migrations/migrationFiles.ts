import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ConfigError } from '../../../../lib/protocol/errors.ts'
import { decodeText } from '../../../../lib/support/strictText.ts'
import { bytesIn, factsOf, isThere, namesIn } from '../../../disk/blocking.ts'
import { messageWithFlag } from '../../../permissions.ts'
import { partsOf } from './downParts.ts'
import { guessedParts, markersIn } from '../oldRules/earlierDownParts.ts'
import {
  byLetters,
  byName,
  byVersion,
  doubtOfName,
  layoutOf,
  needOfTool,
  NEEDS_CODE,
} from './migrationTools.ts'
import { migrationOf, withOtherTexts, type Parts } from './migrationText.ts'
import { commentsOf } from '../statements/tokens.ts'

/**
 * Reads the migrations of a folder: its `.sql` files, and the `migration.sql` or `up.sql` of each subfolder. They are in
 * the order of drizzle-kit's journal, or else of their versions. Files and parts that undo a migration do not run. One
 * that needs its own tool fails when it would run. Throws `ConfigError`.
 *
 * ```ts
 * const migrations = migrationsIn(new URL('./drizzle', import.meta.url))
 * ```
 */
export function migrationsIn(folder: string | URL): string[] {
  try {
    const path = typeof folder === 'string' ? folder : fileURLToPath(folder.href)
    const journal = namesInJournal(path)
    const { names, programs } = journal ? { names: journal, programs: [] } : listFolder(path)
    if (names.length === 0) throw new Error('it has none')
    const texts = new Map(names.map((name) => [name, readSql(join(path, name))]))
    const ordered =
      journal ?? [...names, ...programs].sort(isOfPrisma(path, names) ? byLetters : byVersion)
    const earlier = [...texts].map(([name, text]) => migrationOf(name, text, markersIn(text)))
    const prior = migrationsOf(ordered, texts, guessedParts)
    const undoFiles = undoFilesIn(path, names)
    return migrationsOf(ordered, texts, (text, name) =>
      partsOf(text, layoutOf(name, undoFiles, journal !== undefined)),
    ).map((migration, i) => withOtherTexts(migration, prior[i]!, earlier[i] ?? prior[i]!))
  } catch (error) {
    throw new ConfigError(
      'folder',
      String(folder),
      `a folder of .sql files (${messageWithFlag(error)})`,
    )
  }
}

/** A program takes no place of its own while SQL follows it, so that versions stay as earlier releases counted them. */
function migrationsOf(
  names: readonly string[],
  texts: ReadonlyMap<string, string>,
  read: (text: string, name: string) => Parts,
): string[] {
  const migrations: string[] = []
  let program: string | undefined
  for (const [i, name] of names.entries()) {
    const text = texts.get(name)
    if (text === undefined) {
      program ??= name
      continue
    }
    const { headings, unclear } = read(text, name)
    const refusal = program
      ? `${program}, which comes before it, ${NEEDS_CODE}`
      : (needOfTool(name, text, names.slice(i + 1), names) ??
        doubtOfName(name, texts) ??
        doubtAt(unclear))
    migrations.push(migrationOf(name, text, headings, refusal))
    program = undefined
  }
  if (program) migrations.push(migrationOf(program, '', new Map(), `it ${NEEDS_CODE}`))
  return migrations
}

const doubtAt = (line: number | undefined): string | undefined =>
  line === undefined
    ? undefined
    : `line ${line} may begin a down part: if it does, write "-- migrate:down" there, and "-- migrate:up" at the top. If not, reword that comment`

const isOfPrisma = (folder: string, names: readonly string[]): boolean =>
  isThere(join(folder, 'migration_lock.toml')) &&
  names.every((name) => name.endsWith('/migration.sql'))

function namesInJournal(folder: string): string[] | undefined {
  const path = join(folder, 'meta', '_journal.json')
  if (!isThere(path)) return undefined
  try {
    const { entries } = JSON.parse(readText(path)) as { entries: { tag: string }[] }
    return entries.map(({ tag }) => `${tag}.sql`)
  } catch (cause) {
    throw new Error(`${path} is no journal of drizzle-kit: ${messageWithFlag(cause)}`, { cause })
  }
}

const PROGRAM =
  /^v?\d.*\.([cm]?[jt]s|go|py|rb|rs|java|kt|cs|php|sh|ps1|pl|lua|exs|groovy|scala|swift|dart|clj|edn|fizz|xml|ya?ml)$/i

/** A file of Flyway, which also searches subfolders, or one with an unknown name in a numbered subfolder. */
const NESTED_SQL = /\/V\d[\d._]*__.*\.sql$|^[Vv]?\d.*\/.*\.sql$/

/** `names` are the files of SQL, as release 0.3 ordered them. `programs` are the migrations that only their tool runs. */
function listFolder(folder: string): { names: string[]; programs: string[] } {
  const all = namesIn(folder)
  const [names, programs]: [string[], string[]] = [[], []]
  for (const name of all.filter((one) => !one.startsWith('.') && !isUndo(one, all)).sort(byName)) {
    const nested = [`${name}/migration.sql`, `${name}/up.sql`]
    const found = nested.find((path) => isThere(join(folder, path)))
    if (found !== undefined || /\.sql$/i.test(name)) names.push(found ?? name)
    else if (PROGRAM.test(name)) programs.push(name)
    else programs.push(...hiddenIn(folder, name))
  }
  return { names, programs }
}

/** The migrations in a subfolder that has neither `migration.sql` nor `up.sql`. */
function hiddenIn(folder: string, name: string): string[] {
  const path = join(folder, name)
  if (!factsOf(path)?.isDirectory()) return []
  return namesIn(path)
    .map((file) => `${name}/${file}`)
    .filter((file) => PROGRAM.test(file) || NESTED_SQL.test(file))
    .sort(byName)
}

function undoFilesIn(folder: string, migrations: readonly string[]): string[] {
  const all = namesIn(folder)
  const nested = migrations
    .filter((name) => name.includes('/'))
    .map((name) => name.replace(/[^/]*$/, 'down.sql'))
  return [
    ...all.filter((name) => !name.startsWith('.') && isUndo(name, all)),
    ...nested.filter((name) => isThere(join(folder, name))),
  ]
}

/** Knows the names of golang-migrate, yoyo, Postgrator, Flyway and db-migrate. */
function isUndo(name: string, names: readonly string[]): boolean {
  if (/\.(down|rollback)\.sql$|^\d+\.undo\./i.test(name)) return true
  const flyway = /^U([\d._]+?__)/.exec(name)?.[1]
  if (flyway !== undefined) return names.some((other) => other.startsWith(`V${flyway}`))
  // Without its counterpart, a name such as `7_scale_down.sql` is an ordinary one.
  const up = name.replace(/(^|[-_])down(\.sql)$/i, '$1up$2').toLowerCase()
  return names.some((other) => other !== name && other.toLowerCase() === up)
}

function readSql(path: string): string {
  // Git changes line ends on Windows, and all servers need the same texts.
  const text = readText(path).replaceAll('\r\n', '\n')
  if (commentsOf(text).some((comment) => /^--[^]*\r\s*[^\s-]/.test(comment.text)))
    throw new Error(`${path} ends lines with CR, which ends no comment in SQL: save it with LF`)
  return text
}

const readText = (path: string): string => decodeText(bytesIn(path), path)
