// A replica that takes orders as fast as it can, for `upgradeUnderLoad.spec.ts`.
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { combine, type ApplyContext } from 'rxraft'
import { coordinate, coordination, enqueue } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { replica } from 'rxraft/replica'
import { Table } from 'rxraft/table'

export interface Settings {
  readonly kind: 'table' | 'SQLite'
  readonly name: string
  readonly holdLevel?: true
  readonly directory: string
  readonly discover: readonly string[]
  readonly listen: string
}

const { kind, name, ...place } = JSON.parse(process.argv[2]!) as Settings
const tell = (what: string, value: unknown = true): void =>
  console.log(JSON.stringify([what, value]))

const initial = { rows: Table.empty<string, { shop: string }>({ indexes: ['shop'] }) }
const inTable = {
  initial,
  apply: ({ rows }: typeof initial, order: string, context: ApplyContext) =>
    [
      { rows: rows.with(order, { shop: order.slice(0, 4) }) },
      enqueue(context, 'mails', order),
    ] as const,
  query: ({ rows }: typeof initial) => [...rows.keys()],
}
const inDatabase = () =>
  sqlite(join(place.directory, 'shop.db'), {
    driver: 'libsql',
    migrations: ['create table purchase (name text)'],
    apply: (db, order: string, context) => {
      db.run('insert into purchase values (?)', order)
      return enqueue(context, 'mails', order)
    },
    query: (db) => db.values('select name from purchase order by rowid').flat(),
  })

const orders = (kind === 'table' ? inTable : inDatabase()) as typeof inTable
const node = await replica({
  bootstrap: { until: '2999-01-01' },
  ...place,
  file: { segmentSize: 1 << 18 },
  machine: combine({ orders, ...coordination }, { main: 'orders' }),
  secret: 'a secret that three replicas share',
  // On a busy host, servers call elections, and commands take longer than their default timeout.
  electionTimeout: [1_000, 1_500],
  proposeTimeout: 45_000,
})
coordinate(node)
  .queue<string>('mails')
  .work(({ value }) => tell('mailed', value), { concurrency: 16 })
  .subscribe()
node
  .consume(
    'books',
    ({ command, index }) => {
      tell('booked', command)
      tell('index', index)
    },
    { after: 0 },
  )
  .subscribe()
await node.ready()

let [isOpen, isLeaving] = [true, false]
const callers = [...'abcd'].map(async (caller) => {
  for (let n = 0; isOpen; n++) {
    const order = `${name}${caller}${n}`
    await node.apply(order).then(
      () => tell('taken', order),
      (error: unknown) => tell('failed', String(error)),
    )
  }
})

for await (const line of createInterface(process.stdin)) {
  // The next release then starts from a snapshot and a log.
  if (line === 'leave' || line === 'stop') await node.promises.snapshot()
  if (line === 'verify') tell('verify', await node.promises.verify())
  if (line === 'level') tell('level', node.tools.level())
  if (['verify', 'level'].includes(line)) continue
  isOpen = false
  await Promise.all(callers)
  if (line === 'list') tell('list', await node.read(undefined))
  if (line === 'close') tell('close')
  isLeaving = line === 'leave'
  if (isLeaving || line === 'stop') break
}
await (isLeaving ? node.leave() : node.stop())
process.stdin.destroy()
