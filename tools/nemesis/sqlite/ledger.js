// JavaScript, because a worker thread loads this module without a compiler.

// Names are not unique, so a command that is applied twice leaves two rows.
export const migrations = [
  'create table effect (id integer primary key, name text not null, padding blob)',
]

export function apply(db, { name, bytes, fails }) {
  const { id } = db.get(
    'insert into effect (name, padding) values (?, zeroblob(?)) returning id',
    name,
    bytes,
  )
  if (fails) throw new Error('undone')
  return id
}

export const query = (db, sql) => db.all(sql)

export const fingerprint = (db) =>
  db.get(`select id || ':' || name as last from effect order by id desc limit 1`)?.last ?? 0
