// JavaScript, because a worker thread loads this module without a compiler.
import { createRequire } from 'node:module'

export const migrations = [
  `create table users (id integer primary key autoincrement, name);
  create table todos (owner references users on delete cascade, title);
  create table history (event);
  create table other (n);
  create view titles as select title from todos;
  create trigger noted after delete on todos begin insert into history values (old.title); end;
  create virtual table search using fts5 (name, content = users, content_rowid = id)`,
]

const require = createRequire(import.meta.url)

const prototypes = ['libsql', 'better-sqlite3', 'node:sqlite'].flatMap((name) => {
  try {
    const driver = require(name)
    return [(driver.DatabaseSync ?? driver).prototype]
  } catch {
    return []
  }
})

let probes = 0

/** Finds the driver's own connection behind `db`, which takes any pragma. */
function connectionOf(db) {
  const found = []
  const originals = prototypes.map(({ prepare }) => prepare)
  for (const [i, prototype] of prototypes.entries())
    prototype.prepare = function (...values) {
      found.push(this)
      return originals[i].apply(this, values)
    }
  db.all(`select ${++probes}`)
  for (const [i, prototype] of prototypes.entries()) prototype.prepare = originals[i]
  return found[0]
}

/** Makes SQLite fail for lack of space. */
function fill(db) {
  const connection = connectionOf(db)
  connection.exec('pragma max_page_count = 1')
  try {
    db.exec('insert into history values (zeroblob(5000000))')
  } finally {
    connection.exec('pragma max_page_count = 1000000')
  }
}

const shortages = new Map()

/** A command that ends with `-- full 2` lacks space in its first two runs. */
export function apply(db, sql) {
  db.exec(sql)
  const [, times = 0] = /-- full (\d)$/.exec(sql) ?? []
  const past = shortages.get(sql) ?? 0
  shortages.set(sql, past < times ? past + 1 : 0)
  if (past < times) fill(db)
  return past
}

let runs = 0

/** Each run has a new result, so a subscriber sees them all. */
export const query = (db, sql) => ({ rows: db.values(sql), run: ++runs })
