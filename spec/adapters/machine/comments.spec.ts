// The law: only a marker skips SQL, and no other comment counts once a marker or the layout says where down parts are.
import { migrationsIn } from 'rxraft/machine/sqlite'
import { describe, expect, it } from 'vitest'
import { refusalOf } from '../../../adapters/machine/sqlite/migrations/migrationText.ts'
import { split } from '../../../adapters/machine/sqlite/statements/parse.ts'
import { folderWith } from './support.ts'

type Files = Record<string, string>

const FIRST = 'create table a (v)'
const ADDS = 'create index i on a (v)'
const CHANGES = 'update a set v = 1'
const UNDO = 'drop table a'

/** The statements that run, or the line that is refused. */
function read(files: Files): string {
  const [migration] = migrationsIn(folderWith(files))
  const refusal = refusalOf(migration!)
  return refusal === undefined ? split(migration!).join('; ') : /line \d+/.exec(refusal)![0]
}

/** A file for each place of a comment among two statements. */
const placed = (comment: string, second: string): string[] => [
  `${comment}\n${FIRST};\n${second};`,
  `${FIRST};\n${comment}\n${second};`,
  `${FIRST}; ${comment}\n${second};`,
  `${FIRST};\n${second};\n${comment}`,
]

const PROSE = [
  '-- Reverse lookup: the posts of a tag',
  '-- Backward compatibility',
  '-- Down payments',
  '-- Undo history',
  '-- Rollback',
  '-- Round down',
  '-- Status is UP or DOWN',
  '/* Revert the default of the last release */',
  '-- 逆引き',
]
const HEADINGS = ['-- Downgrade', '-- Down: votes against', '-- Migration 002: Downgrade']
const BARE = ['-- Down', '-- down', '/* down */', '-- ==== DOWN ====']

const OWN_FILES: Record<string, (sql: string) => Files> = {
  'golang-migrate': (sql) => ({ '1_a.up.sql': sql, '1_a.down.sql': UNDO }),
  'golang-migrate without down files': (sql) => ({ '1_a.up.sql': sql }),
  Diesel: (sql) => ({ '1_a/up.sql': sql, '1_a/down.sql': UNDO }),
  'db-migrate': (sql) => ({ '1-a-up.sql': sql, '1-a-down.sql': UNDO }),
  yoyo: (sql) => ({ '1_a.sql': sql, '1_a.rollback.sql': UNDO }),
  'yoyo, with a direction in its name': (sql) => ({
    '1_set_up.sql': sql,
    '1_set_up.rollback.sql': UNDO,
  }),
  Postgrator: (sql) => ({ '001.do.a.sql': sql, '001.undo.a.sql': UNDO }),
  Flyway: (sql) => ({ 'V1__a.sql': sql, 'U1__b.sql': UNDO }),
  Prisma: (sql) => ({ '1_a/migration.sql': sql, '1_a/down.sql': UNDO }),
}

const WHOLE_FILES: Record<string, (sql: string) => Files> = {
  'drizzle-kit': (sql) => ({ 'a.sql': sql, 'meta/_journal.json': '{"entries":[{"tag":"a"}]}' }),
  Prisma: (sql) => ({ '1_a/migration.sql': sql, 'migration_lock.toml': '' }),
  Flyway: (sql) => ({ 'V1__a.sql': sql }),
}

const plainFolder = (sql: string): Files => ({ '1_a.sql': sql })

const MARKERS: Record<string, readonly [up: string, down: string]> = {
  dbmate: ['-- migrate:up', '-- migrate:down transaction:false'],
  goose: ['-- +goose Up', '-- +goose Down'],
  'sql-migrate': ['-- +migrate Up', '-- +migrate Down'],
  Play: ['-- !Ups', '-- !Downs'],
  tern: ['', '---- create above / drop below ----'],
}

const UNNAMED_MARKERS: typeof MARKERS = {
  sqlite: ['-- Up', '-- Down'],
  'node-pg-migrate': ['-- Up Migration', '-- Down Migration'],
  frames: ['-- ==== UP ====', '/* Down */'],
}

/** Checks that both statements run, wherever the comment stands. */
function expectNoEffect(
  comments: string[],
  filesOf: (sql: string) => Files,
  second = CHANGES,
): void {
  for (const sql of comments.flatMap((comment) => placed(comment, second)))
    expect(read(filesOf(sql)), sql).toBe(`${FIRST}; ${second}`)
}

describe('a comment decides nothing', () => {
  it.each(Object.entries(OWN_FILES))('in a folder of %s', (_, filesOf) => {
    expectNoEffect([...PROSE, ...HEADINGS, ...BARE, '-- Up\n-- Down'], filesOf)
  })

  it('beside the down files of other migrations', () => {
    const others = { '2_b.sql': ADDS, '2_b.rollback.sql': UNDO }
    expectNoEffect([...PROSE, ...HEADINGS], (sql) => ({ ...plainFolder(sql), ...others }))
  })

  it.each(Object.entries(MARKERS))('between the markers of %s', (_, [up, down]) => {
    const text = (sql: string) => `${up}\n${sql}\n${down}\n-- Up\n-- Upgrade\n${UNDO}`
    expectNoEffect([...PROSE, ...HEADINGS, ...BARE], (sql) => plainFolder(text(sql)))
    for (const filesOf of [...Object.values(OWN_FILES), ...Object.values(WHOLE_FILES)])
      expect(read(filesOf(text(`${FIRST};`)))).toBe(FIRST)
  })

  it.each(Object.entries(UNNAMED_MARKERS))('between the markers of %s', (_, [up, down]) => {
    const text = (sql: string) => `${up}\n${sql}\n${down}\n-- Upgrade\n${UNDO}`
    expectNoEffect([...PROSE, ...HEADINGS], (sql) => plainFolder(text(sql)))
    for (const filesOf of Object.values(WHOLE_FILES))
      expect(read(filesOf(text(`${FIRST};`)))).toBe(FIRST)
  })

  it.each(['-- +goose Up', '-- +migrate Up', '--liquibase formatted sql'])(
    'after "%s", in a file without a down part',
    (up) => expectNoEffect([...PROSE, ...HEADINGS], (sql) => plainFolder(`${up}\n${sql}`)),
  )

  it.each(Object.entries(WHOLE_FILES))('in prose, if %s runs the file', (_, filesOf) => {
    expectNoEffect(PROSE, filesOf)
  })

  it('in prose above SQL that can undo nothing', () => {
    expectNoEffect(PROSE, plainFolder, ADDS)
  })
})

describe('an unclear down part neither runs nor is skipped', () => {
  const folders = Object.entries({ ...WHOLE_FILES, yours: plainFolder })

  it.each(folders)(
    'in a folder of %s, until the file has the markers that the error names',
    (_, filesOf) => {
      for (const heading of [...HEADINGS, '/* down */', '-- ==== DOWN ====']) {
        const files = filesOf(`${FIRST};\n${heading}\n${UNDO}`)
        expect(read(files), heading).toBe('line 2')
        const [down, up] = refusalOf(migrationsIn(folderWith(files))[0]!)!.match(/-- migrate:\w+/g)!
        expect(read(filesOf(`${up}\n${FIRST};\n${down}\n${UNDO}`))).toBe(FIRST)
      }
    },
  )

  it.each([
    [`-- Upgrade\n${CHANGES};\n-- Downgrade\n${CHANGES}`, 'line 3'],
    [`-- Up: votes for\n${CHANGES};\n-- Down: votes against\n${CHANGES}`, 'line 3'],
    [`-- +goose Up\n${FIRST};\n-- goose Down\n${UNDO}`, 'line 3'],
    [`${UNDO};\n-- Rollback\n${FIRST}`, 'line 2'],
    [`delete from a\n-- down\nwhere v < 0`, 'line 2'],
    [`create table votes (\n-- up\nup,\n-- down\ndown)`, 'line 4'],
    [`-- migrate:down\n${UNDO}`, 'line 1'],
    [`${FIRST};\n-- Prices are rounded\n-- down\n${CHANGES}`, 'line 3'],
    [`${FIRST};\n-- down\n${ADDS}`, 'line 2'],
    [`-- Up\n${FIRST};\n-- Down\ncreate table downvotes (v)`, 'line 3'],
  ])('in %j', (sql, line) => {
    expect(read(plainFolder(sql))).toBe(line)
  })

  it('"-- Down" alone is a marker, unless the tool of the file would ignore it', () => {
    const sql = `${FIRST};\n-- Down\n${UNDO}`
    expect(read(plainFolder(sql))).toBe(FIRST)
    for (const filesOf of Object.values(WHOLE_FILES)) expect(read(filesOf(sql))).toBe('line 2')
  })
})
