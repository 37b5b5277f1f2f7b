import { deepStrictEqual } from 'node:assert'
import { isUtf8 } from 'node:buffer'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { loadDriver, type Connection } from '../../../adapters/machine/sqlite/drivers.ts'
import { runDump } from '../../../adapters/machine/sqlite/migrations/dump.ts'
import { quote } from '../../../adapters/machine/sqlite/statements/tokens.ts'
import type { Target } from '../target.ts'

/** Bytes that a file stream reads at once. */
const PIECE_BYTES = 64 * 1024

/** Generated SQL must not touch files, run without end, or differ from run to run. */
const LEFT_OUT =
  /attach|vacuum|pragma(?! foreign_keys=off;)|load_ext|with|blob\s*\(|printf|format|random|time|date|julian|epoch|explain|\0/i

/** SQL in UTF-8. If SQLite runs it as a whole, then our reader of dumps gives the same data, wherever a piece ends. */
export const dumps: Target = {
  seeds: () =>
    [
      `PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE t(a integer primary key autoincrement, "b;" text);\nINSERT INTO t VALUES(1,'it''s; é');\nCOMMIT;\n`,
      `create table [a;b](\`c;\` blob); -- it's\ninsert into [a;b] values(X'00ff'),(1.5e3),(NULL); /* ; ' */`,
      `create table t(a);create table u(a);create trigger g after insert on t begin insert into u values(case new.a when 1 then 'end' end); end;insert into t values(1);`,
      `create table t(a);create view v as select a from t;create index i on t(a);insert into t values(unistr('a\\u000ab\\\\'));`,
    ].map((sql) => Buffer.from(sql)),
  async check(input) {
    const sql = input.toString()
    if (!isUtf8(input) || LEFT_OUT.test(sql)) return
    const expected = await dataAfter((connection) => connection.exec(sql)).catch(() => undefined)
    const reading = dataAfter((connection) => read(connection, input))
    if (expected !== undefined) return deepStrictEqual(await reading, expected)
    await reading.catch((error: Error) => {
      if (error.cause instanceof TypeError || error instanceof TypeError) throw error
    })
  },
}

/** Spaces before the input move the end of the first piece into it. */
async function read(connection: Connection, input: Buffer): Promise<void> {
  const cut = input.reduce((sum, byte) => sum + byte, 0) % (input.length + 1)
  const bytes = Buffer.concat([Buffer.alloc(PIECE_BYTES - cut, ' '), input])
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-fuzz-'))
  try {
    writeFileSync(join(directory, 'dump.sql'), bytes)
    await runDump(connection, join(directory, 'dump.sql'), bytes)
  } finally {
    rmSync(directory, { recursive: true })
  }
}

/** Resolves with the names in the schema and the rows of all tables. */
async function dataAfter(fill: (connection: Connection) => unknown): Promise<unknown> {
  const connection = loadDriver().connect(':memory:')
  const rows = (sql: string) => connection.prepare(sql).rows([])
  try {
    await fill(connection)
    if (connection.isInTransaction()) throw new Error('a transaction is open')
    return rows('select type, name from sqlite_schema').map(([type, name]) => {
      if (type !== 'table') return name
      const columns = connection.prepare(`select * from ${quote(name)}`).columns()
      const values = columns.map((column) => `hex(quote(${quote(column)}))`)
      return [name, columns, rows(`select ${values.join()} from ${quote(name)}`)]
    })
  } finally {
    connection.close()
  }
}
