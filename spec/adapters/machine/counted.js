// JavaScript, because a worker thread loads this module without a compiler.

export const migrations = [
  `create table users (id integer primary key autoincrement, name);
  create table todos (owner references users on delete cascade, title);
  create table history (event);
  create table other (n);
  create view titles as select title from todos;
  create trigger noted after delete on todos begin insert into history values (old.title); end;
  create virtual table search using fts5 (name, content = users, content_rowid = id)`,
]

export const apply = (db, sql) => db.exec(sql)

let runs = 0

/** Each run has a new result, so a subscriber sees them all. */
export const query = (db, sql) => ({ rows: db.values(sql), run: ++runs })
