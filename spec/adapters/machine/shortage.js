// A program that uses a SQLite machine while it has no free descriptor. It prints what each step has led to.
import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import { clearInterval, setInterval } from 'node:timers'
import { URL } from 'node:url'
import { sqlite } from 'rxraft/machine/sqlite'

const [path, driver, thread] = process.argv.slice(2)
const LARGE_SORT = `with recursive n (i) as (select 1 union all select i + 1 from n where i < 120)
  select i from n order by printf('%d%.100000c', i, 'x')`
const source = `
  export const driver = '${driver}'
  export const migrations = [
    'create table t (v); insert into t values (zeroblob(300000))',
    \`create table u (n); insert into u values (0); create table sorted as ${LARGE_SORT}\`,
  ]
  let runs = 0
  export const apply = (db, statements) => (runs++, db.all(statements.pop()))
  export const query = (db, sql) => (sql === 'runs' ? runs : db.all(sql))
  export const fingerprint = (db) => db.all(\`${LARGE_SORT}\`).length`
const url = new URL(`data:text/javascript,${encodeURIComponent(source)}`)
const options = thread === 'worker' ? url : { ...(await import(url)) }
const machine = sqlite(path, options)

/** Takes all descriptors, and gives them back one by one, so that each file is the first that fails in its turn. */
async function whileShort(work, canGive = () => true) {
  const taken = []
  try {
    for (;;) taken.push(openSync(devNull, 'r'))
  } catch {
    // None is left.
  }
  const giving = setInterval(async () => {
    if ((await canGive()) && taken.length > 0) closeSync(taken.pop())
  }, 20)
  try {
    return await work()
  } finally {
    clearInterval(giving)
    for (const descriptor of taken.splice(0)) closeSync(descriptor)
  }
}

async function apply(sql) {
  const context = { version: 2, decode: () => [sql] }
  const [result] = await machine.apply([{ index: 2, term: 1, command: [sql] }], context)
  if (!result.ok) throw result.error
}

const state = 'select n, (select sum(length(cast(v as blob))) from t) as bytes from u'
const first = { index: 1, term: 1, seal: 3, stamp: { now: 0, seed: 'ab'.repeat(16) } }
const outcome = {}

const stop = new globalThis.AbortController()
let shortage
await machine.open({ signal: stop.signal, onShortage: (reported) => (shortage = reported) })
await machine.upgrade(1, first)
await whileShort(() => machine.upgrade(2, first))
await machine.commit([])
outcome.migrated = await machine.query(state)

const snapshot = await whileShort(() => machine.snapshot())
const bytes = await snapshot.read(0, snapshot.size)
await snapshot.close()
await whileShort(() => machine.stage(bytes, 0))
await whileShort(() => machine.restore())

await apply('update u set n = n + 1')
// Both commands run three times, and change what they get each time.
const hasRepeated = async () => (await machine.query('runs')) >= 6
await whileShort(() => apply(LARGE_SORT), hasRepeated)
outcome.hasRepeated = await hasRepeated()
await apply("update t set v = printf('%.400000c', 'x')")
await machine.commit([])
outcome.updated = await machine.query(state)
outcome.fingerprint = await whileShort(() => machine.fingerprint())

// The deletion makes the next transaction wait for a checkpoint.
await apply('insert into t values (zeroblob(5000000))')
await apply('delete from t where rowid > 1')
await whileShort(async () => {
  await machine.commit([])
  await apply('update u set n = n + 1')
})
await machine.commit([])

await whileShort(() => machine.read(() => {})).catch(() => {})
outcome.read = await machine.read((db) => db.all(state))

// The node hears of a longer wait, and its stop ends it.
const stopWhenReported = () => {
  outcome.lacks ??= shortage?.lacks
  if (outcome.lacks !== undefined) stop.abort()
  return false
}
shortage = undefined
outcome.hasStopped = await whileShort(() => apply(LARGE_SORT), stopWhenReported).then(
  () => false,
  () => true,
)
await machine.close()
console.log(JSON.stringify(outcome))
