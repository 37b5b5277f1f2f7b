// A replica that takes orders as fast as it can, for `upgradeUnderLoad.spec.ts`. It uses only what 0.3 has.
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { combine, type ApplyContext } from 'rxraft'
import { coordinate, coordination, enqueue } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { replica } from 'rxraft/replica'

export interface Settings {
  readonly kind: 'reducer' | 'table' | 'SQLite'
  readonly name: string
  /** For the seal. */
  readonly level: number
  readonly directory: string
  readonly discover: readonly string[]
  readonly listen: string
}

const { kind, name, level, ...place } = JSON.parse(process.argv[2]!) as Settings
const tell = (what: string, value: unknown = true): void =>
  console.log(JSON.stringify([what, value]))

const inMemory = {
  initial: [] as readonly string[],
  apply: (orders: readonly string[], order: string, context: ApplyContext) =>
    [[...orders, order], enqueue(context, 'mails', order)] as const,
  query: (orders: readonly string[]) => orders,
}
const inDatabase = () =>
  sqlite(join(place.directory, 'shop.db'), {
    migrations: ['create table purchase (name text)'],
    apply: (db, order: string, context) => {
      db.run('insert into purchase values (?)', order)
      return enqueue(context, 'mails', order)
    },
    query: (db) => db.values('select name from purchase order by rowid').flat(),
  })

/** Runs until it is told to leave. The machine with a table comes from outside, because 0.3 has no tables. */
export async function takeOrders(inTable?: unknown): Promise<void> {
  const machines = { reducer: () => inMemory, table: () => inTable, SQLite: inDatabase }
  const orders = machines[kind]() as typeof inMemory
  const node = await replica({
    ...place,
    machine: combine({ orders, ...coordination }, { main: 'orders' }),
    secret: 'a secret that three replicas share',
    // On a busy host, 0.3 calls elections, and commands take longer than their default timeout.
    electionTimeout: [1_000, 1_500],
    proposeTimeout: 45_000,
  })
  coordinate(node)
    .queue<string>('mails')
    .work(({ value }) => tell('mailed', value), { concurrency: 16 })
    .subscribe()
  node
    .consume('books', ({ command, index }) => {
      tell('booked', command)
      tell('index', index)
    })
    .subscribe()
  await node.ready()

  let isOpen = true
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
    if (line === 'leave') await node.promises.snapshot()
    if (line === 'seal') tell('seal', await node.promises.seal(level).then(() => true))
    if (line === 'verify') tell('verify', await node.promises.verify())
    if (line === 'seal' || line === 'verify') continue
    isOpen = false
    await Promise.all(callers)
    if (line === 'leave') break
    if (line === 'list') tell('list', await node.read(undefined))
    if (line === 'close') tell('close')
  }
  await node.leave()
  process.stdin.destroy()
}
