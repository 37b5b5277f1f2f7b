import { migrationsIn, type Migration } from 'rxraft/machine/sqlite'
import { describe, expect, it } from 'vitest'
import { split } from '../../../adapters/machine/sqlite/statements/parse.ts'
import { LATEST_LEVEL } from '../../../lib/protocol/additions/levels/levels.ts'
import {
  drivers,
  folderWith,
  inMemory,
  opened,
  STAMPED,
  temporaryPath,
  valueOf,
} from './support.ts'

const FIRST_ENTRY = { ...STAMPED, seal: LATEST_LEVEL }

/** The statements that run. */
const read = (files: Record<string, string>): string[] =>
  migrationsIn(folderWith(files)).map((migration) => split(migration).join())

function migrated(migrations: Migration[], entry = FIRST_ENTRY) {
  const database = inMemory('libsql', migrations)
  for (const i of migrations.keys()) database.writer.upgrade(i + 1, entry)
  database.writer.commit([])
  return database
}

describe('a folder of migrations', () => {
  it.each([
    [
      'V1__a.sql',
      'V1_1__a.sql',
      'V2__2fa.sql',
      'V2.1__a.sql',
      'V2_2__a.sql',
      'V2.10.sql',
      'V10__a.sql',
    ],
    ['1_a.sql', '1.1_a.sql', '1.1.1_a.sql', '2-a.sql'],
    ['00000000000000_a/up.sql', '20170124012402_a/up.sql', '2018-01-01-120000_a/up.sql'],
  ])('runs in the order of its tool: %s, %s', (...names) => {
    const files = Object.fromEntries(names.map((name, i) => [name, `s${i}`]))
    expect(read(files)).toEqual(Object.values(files))
  })

  it('runs in the order of the letters, if Prisma wrote it', () => {
    const names = ['0_init', '10_b', '20240101_c', '2_d'].map((name) => `${name}/migration.sql`)
    const files = Object.fromEntries(names.map((name, i) => [name, `s${i}`]))
    expect(read({ ...files, 'migration_lock.toml': '' })).toEqual(Object.values(files))
  })

  it.each([
    '-- migrateDown',
    '-- ===== DOWN =====',
    '/* Down */',
    '/*\n * Down migration\n */',
    '-- migrate: down',
    '--> [down]',
  ])('skips the part after %j', (heading) => {
    expect(read({ '1.sql': `a;\n${heading}\nb;\n-- ## UP ##\nc` })).toEqual(['a,c'])
  })

  it.each([
    '-- Revert the last migration\na;\nb',
    'a;\nb;\n-- Rollback:\n-- c;',
    '-- Up\na;\n-- Down\nx;\n-- undo the rest\ny;\n-- Up\nb',
    '--liquibase formatted sql\na;\n--rollback x;\nb',
    'a;\n-- Round the prices down to cents\nb',
    '-- +goose Up\na;\n-- down\n-- Down payments\nb;\n-- +goose Down\nx',
  ])('takes no other comment for a heading: %j', (text) => {
    expect(read({ '1.sql': text })).toEqual(['a,b'])
  })

  const [A, B, UNDO] = ['create table a (v);', 'create table b (v);', 'drop table a;']
  it.each<[Record<string, string>, string]>([
    [{ '1.sql': `${A}\n\n-- Rollback\n${UNDO}` }, '1.sql failed: line 3 may begin a down part'],
    [{ '1.sql': `${A}\n-- Down (drops the table)\n${UNDO}` }, 'line 2 may begin'],
    [{ '1.sql': `${A}\n-- //@UNDO\n${UNDO}` }, 'line 2 may begin'],
    [{ '1.sql': `${A}\n-- 003_add_users_table: down\n${UNDO}` }, 'line 2 may begin'],
    [{ '1.sql': `${A}\n-- Users (down), run by hand\n${UNDO}` }, 'line 2 may begin'],
    [{ '1.sql': `${A}\n-- The following undoes this migration\n${UNDO}` }, 'line 2 may begin'],
    [{ '1_a.sql': A, '2_b.exs': '' }, '2_b.exs failed: it runs only in'],
    [{ '1_a.sql': A, '2_b/deploy.sql': B }, '2_b/deploy.sql failed: it runs only in'],
    [{ '1.sql': `${A} -- down\n${UNDO}` }, 'line 1 may begin'],
    [{ '1.sql': `-- Down: drop table a\n${A}` }, 'line 1 may begin'],
    [{ '1_a.sql': A, '2_b.go': '', '3_c.sql': B }, '2_b.go, which comes before it, runs only in'],
    [{ '1_a.sql': A, '2_b/migration.ts': '' }, '2_b/migration.ts failed: it runs only in'],
    [{ 'V1__a.sql': A, 'data/V2__b.sql': B }, 'data/V2__b.sql failed: it runs only in'],
    [{ '1_a.sql': A, '1_a_down.sql': B }, '1_a_down.sql failed: it may undo 1_a.sql'],
    [{ '1_a.sql': A, '1_a-rollback.sql': B }, '1_a-rollback.sql failed: it may undo 1_a.sql'],
    [{ '1_a.sql': A, '1_a.revert.sql': B }, '1_a.revert.sql failed: it may undo 1_a.sql'],
    [{ '1_a.apply.sql': A, '1_a.revert.sql': B }, 'it may undo 1_a.apply.sql'],
    [{ '1_a.forward.sql': A, '1_a.reverse.sql': B }, 'it may undo 1_a.forward.sql'],
    [{ '1_a_up.sql': A, '1_a_rollback.sql': B }, 'it may undo 1_a_up.sql'],
    [{ '1_a.upgrade.sql': A, '1_a.downgrade.sql': B }, 'it may undo 1_a.upgrade.sql'],
    [{ 'V1__a.sql': A, 'reset_db.sql': B }, 'reset_db.sql failed: it has no number'],
    [{ '1.sql': `-- +goose Up\n${A}`, 'cleanup.sql': B }, 'cleanup.sql failed: it has no number'],
    [{ 'V1__a.sql': A, 'R__b.sql': B }, 'R__b.sql failed: Flyway decides'],
    [{ 'V1__a.sql': A, 'afterMigrate.sql': B }, 'afterMigrate.sql failed: Flyway decides'],
    [{ 'V1__a.sql': A, 'V1.0__b.sql': B }, 'V1.0__b.sql has the same version'],
    [{ 'V1__a.sql': "select '${owner}'" }, 'fills in ${owner}'],
    [{ 'a.sql': `-- depends: b\n${A}`, 'b.sql': B }, 'it depends on b.sql'],
  ])('names what it cannot run: %j', (files, text) => {
    expect(() => migrated(migrationsIn(folderWith(files)))).toThrow(text)
  })
})

it.each(['pragma journal_mode = wal', 'PRAGMA main.optimize(2)', 'pragma encoding', 'vacuum'])(
  'a migration skips "%s" from level 3 on',
  (sql) => {
    expect(String(migrated([sql]).run(sql))).toContain('cannot run')
    expect(() => migrated([sql], { ...STAMPED, seal: 2 })).toThrow('node.promises.seal(3)')
  },
)

it('a migration fails for a pragma that changes what statements do', () => {
  expect(() => migrated(['pragma legacy_alter_table = on'])).toThrow(
    'cannot run "pragma legacy_alter_table"',
  )
})

describe.each(drivers)('the first migrations of a cluster with %s', (driver) => {
  const HISTORY: Migration[] = [
    `create table role (name text primary key); create virtual table words using fts5 (word);
    create table permit (id integer primary key autoincrement, role references role on delete cascade);
    create view roles as select * from role`,
    (db) =>
      db.exec(
        `insert into role values (1), (2), (3); insert into permit (role) select * from role`,
      ),
    'delete from role where name = 1',
    'pragma foreign_keys = off; create table note (body)',
    'delete from role where name = 2',
  ]

  async function upgraded(migrations: Migration[], path = temporaryPath(), entry = FIRST_ENTRY) {
    const database = await opened(driver, path, migrations)
    for (const i of migrations.keys()) {
      const result = await database.machine.upgrade!(i + 1, entry)
      if (result) return { ...database, result }
    }
    return { ...database, result: undefined }
  }

  it('leave the rows and the hash of changes that they leave one by one', async () => {
    const production = await opened(driver, temporaryPath(), HISTORY)
    let sum = 0
    for (const i of HISTORY.keys()) {
      await production.machine.upgrade!(i + 1, { ...FIRST_ENTRY, index: i + 2 })
      sum += await production.machine.changes!()
      await production.machine.commit([])
    }
    const { machine, select } = await upgraded(HISTORY)
    expect(await machine.changes!()).toBe(sum)
    await machine.commit([])
    expect(await select('select * from permit')).toEqual([{ id: 3, role: '3' }])
    expect(await machine.hash!()).toBe(await production.machine.hash!())
  })

  it('share their transaction in a log of 0.3', async () => {
    const { result } = await upgraded(HISTORY, temporaryPath(), { ...STAMPED, seal: 2 })
    expect(String(result && valueOf(result))).toContain('one version at a time')
  })

  it.each([
    ['a failure', [...HISTORY, 'drop table missing']],
    ['a stop before their commit', HISTORY],
  ])('begin again after %s', async (_, migrations) => {
    const { machine, path } = await upgraded(migrations)
    await machine.close()
    const again = await upgraded(HISTORY, path)
    expect(again.result).toBeUndefined()
    await again.machine.commit([])
    await again.machine.close()
    const { select } = await opened(driver, path, HISTORY)
    expect(await select('select * from permit')).toEqual([{ id: 3, role: '3' }])
  })
})
