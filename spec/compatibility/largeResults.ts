// A server whose commands return 600 kB each, for `largeResults.release.spec.ts`. It uses only what 0.6 has.
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { firstValueFrom, lastValueFrom } from 'rxjs'
import { raft } from 'rxraft'
import { sqlite } from 'rxraft/machine/sqlite'
import { file } from 'rxraft/storage/file'

const [directory, kind, ...tasks] = process.argv.slice(2) as [string, string, ...string[]]
const text = randomBytes(3000)
const articles = () => Array.from({ length: 100 }, (_, id) => ({ id, text: text.toString('hex') }))
const reducer = {
  initial: 0,
  apply: (count: number, _: null) => [count + 1, articles()] as const,
  query: (count: number, _: null) => count,
}
const database = () =>
  sqlite(join(directory, 'app.db'), {
    driver: 'libsql',
    migrations: ['create table votes (article integer)'],
    apply: (db) => (db.run('insert into votes values (1)'), articles()),
    query: (db) => db.all('select * from votes').length,
  }) as unknown as typeof reducer

const node = raft({
  ...{ id: 'a', proposeTimeout: 120_000, queryTimeout: 120_000, log: false },
  machine: kind === 'SQLite' ? database() : reducer,
  storage: file(join(directory, 'log'), { segmentSize: 1 << 16 }),
})
node.connect()
await node.ready()

/** Resolves once a consumer has got so many results. */
const consume = (count: number) =>
  new Promise<void>((resolve) => {
    const consumer = node
      .consume(
        'mails',
        ({ result }) => {
          if (result.length !== 100 || --count > 0) return
          consumer.unsubscribe()
          resolve()
        },
        { results: true, after: 0 },
      )
      .subscribe()
  })

async function visit(): Promise<void> {
  const request = { session: await firstValueFrom(node.session()), sequence: 0, lowest: 0 }
  await lastValueFrom(node.propose(null, { request }))
}

for (const task of tasks) {
  if (task === 'subscribe') await Promise.all([consume(1), node.read(null).then(visit)])
  if (task === 'visit') for (let i = 0; i < 150; i++) await visit()
  if (task === 'snapshot') await node.promises.snapshot()
  if (task === 'consume') await consume(150)
}
console.log(await node.read(null))
await node.stop({ snapshot: false, timeout: 120_000 })
