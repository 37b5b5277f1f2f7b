import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ConfigError } from '../../../lib/errors.ts'
import { messageOf } from './errors.ts'
import { migrationOf } from './migrationText.ts'
import { lineCommentsOf } from './tokens.ts'

/**
 * Reads the migrations of a folder: its `.sql` files, and the `migration.sql` or `up.sql` of each subfolder. They are in
 * the order of drizzle-kit's journal, or else of their names. Files and parts that undo a migration do not run. Throws
 * `ConfigError`.
 *
 * ```ts
 * const migrations = migrationsIn(new URL('./drizzle', import.meta.url))
 * ```
 */
export function migrationsIn(folder: string | URL): string[] {
  try {
    const path = typeof folder === 'string' ? folder : fileURLToPath(folder.href)
    const names = namesInJournal(path) ?? sortedNames(path)
    if (names.length === 0) throw new Error('it has none')
    return names.map((name) => migrationOf(name, readSql(join(path, name))))
  } catch (error) {
    throw new ConfigError('folder', String(folder), `a folder of .sql files (${messageOf(error)})`)
  }
}

function namesInJournal(folder: string): string[] | undefined {
  const path = join(folder, 'meta', '_journal.json')
  if (!existsSync(path)) return undefined
  try {
    const { entries } = JSON.parse(readText(path)) as { entries: { tag: string }[] }
    return entries.map(({ tag }) => `${tag}.sql`)
  } catch (cause) {
    throw new Error(`${path} is no journal of drizzle-kit: ${messageOf(cause)}`, { cause })
  }
}

/** Puts 2 before 10, in every locale. */
const sortKey = (name: string): string =>
  `${name.replace(/\d+/g, (n) => n.padStart(24, '0'))} ${name}`

function sortedNames(folder: string): string[] {
  const names = readdirSync(folder)
  return names
    .filter((name) => !name.startsWith('.') && !isUndo(name, names))
    .sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))
    .flatMap((name) => {
      const nested = [`${name}/migration.sql`, `${name}/up.sql`]
      const found = nested.find((path) => existsSync(join(folder, path)))
      return found ?? (/\.sql$/i.test(name) ? name : [])
    })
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
  if (lineCommentsOf(text).some((comment) => /\r\s*[^\s-]/.test(comment.text)))
    throw new Error(`${path} ends lines with CR, which ends no comment in SQL: save it with LF`)
  return text
}

const ENCODINGS: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' }

function readText(path: string): string {
  const bytes = readFileSync(path)
  try {
    return new TextDecoder(ENCODINGS[bytes.toString('hex', 0, 2)], { fatal: true }).decode(bytes)
  } catch (cause) {
    throw new Error(`${path} is no text in UTF-8 or UTF-16: save it as UTF-8`, { cause })
  }
}
