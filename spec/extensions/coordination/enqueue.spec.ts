import { firstValueFrom, take, toArray } from 'rxjs'
import { combine, partsOf, raft, type ApplyContext, type PartContext } from 'rxraft'
import {
  coordinate,
  coordination,
  enqueue,
  sqliteCoordination,
  type JobOptions,
} from 'rxraft/coordination'
import { sqlite, type Database, type ReadonlyDatabase } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { describe, expect, expectTypeOf, it, onTestFinished } from 'vitest'
import {
  drivers,
  entriesOf,
  NOTES,
  temporaryPath,
  valueOf,
} from '../../adapters/machine/support.ts'

interface Order {
  readonly item: string
  readonly options?: JobOptions
}

function addMail(context: PartContext, { item, options }: Order): number {
  const id = enqueue(context, 'mails', item, options)
  if (item === 'bad') throw new Error('sold out')
  return id
}

const reducer = {
  initial: [] as string[],
  apply: (items: string[], order: Order, context: ApplyContext): [string[], number] => [
    [...items, order.item],
    addMail(context, order),
  ],
  query: (items: string[], _: 'items') => items,
}

const tables = {
  // The application may use this name, too.
  migrations: ['create table coordination (item text)'],
  apply(db: Database, order: Order, context: PartContext) {
    db.run('insert into coordination values (?)', order.item)
    return addMail(context, order)
  },
  query: (db: ReadonlyDatabase, _: 'items') =>
    db.all<Order>('select item from coordination order by rowid').map(({ item }) => item),
}

function connected<T extends { connect(): unknown; stop(): Promise<unknown> }>(node: T): T {
  node.connect()
  onTestFinished(async () => void (await node.stop()))
  return node
}

describe.each(['a reducer', ...drivers] as const)('enqueue in %s', (driver) => {
  function start() {
    const [options, main] = [
      { id: 'a', storage: memory(), strict: true, log: false },
      'shop',
    ] as const
    const node = connected(
      driver === 'a reducer'
        ? raft({ ...options, machine: combine({ shop: reducer, ...coordination }, { main }) })
        : raft({
            ...options,
            machine: combine(
              { shop: sqlite(temporaryPath(), { ...tables, driver }), ...coordination },
              { main },
            ),
          }),
    )
    return { node, mails: coordinate(node).queue<string>('mails') }
  }

  it.each([{}, { delay: 5 }])('wakes an idle worker, with %j', async (options) => {
    const { node, mails } = start()
    const attempts = firstValueFrom(mails.work(({ value }) => value).pipe(take(2), toArray()))
    await mails.result(await mails.add('first'))
    expect(await node.apply({ item: 'tea', options })).toBe(2)
    expect(await attempts).toMatchObject([{ result: 'first' }, { result: 'tea' }])
  })

  it('leaves neither row nor job of a command that throws, and each of its neighbours once', async () => {
    const { node, mails } = start()
    expect(await mails.jobs('waiting')).toEqual([])
    const items = ['bad', 'tea', 'bad', 'jam', 'bad']
    await Promise.allSettled(items.map((item) => node.apply({ item })))
    expect(await firstValueFrom<unknown>(node.query('items'))).toEqual(['tea', 'jam'])
    expect(await mails.jobs('waiting')).toMatchObject([
      { id: 1, value: 'tea' },
      { id: 2, value: 'jam' },
    ])
  })

  it('checks and follows the options of add', async () => {
    const { node } = start()
    const order = { item: 'tea', options: { once: 'tea' } }
    expect([await node.apply(order), await node.apply(order)]).toEqual([1, 1])
    await expect(node.apply({ item: 'jam', options: { attempts: 0 } })).rejects.toThrow('attempts')
  })
})

it('reads through the SQLite part, whether a node runs it combined or alone', async () => {
  const shop = sqlite(temporaryPath(), tables)
  const machine = combine({ shop, ...coordination }, { main: 'shop' })
  const items = () => shop.read((db) => tables.query(db, 'items'))
  const options = { id: 'a', storage: memory(), log: false } as const
  await expect(items()).rejects.toThrow('not open')

  const node = connected(raft({ ...options, machine }))
  await node.apply({ item: 'tea' })
  await node.read('items')
  expect(await items()).toEqual(['tea'])
  await node.stop()
  await expect(items()).rejects.toThrow('not open')

  await shop.open()
  onTestFinished(() => shop.close())
  expect(await items()).toEqual(['tea'])
})

describe('enqueue', () => {
  const position = { index: 1, term: 1 }

  it('explains a machine without coordination, and one that does not have it yet', () => {
    expect(() => reducer.apply([], { item: 'tea' }, position)).toThrow('...coordination')
    const machine = combine({ reducer, ...coordination }, { since: { coordination: 1 } })
    expect(() => machine.apply({}, ['reducer', { item: 'tea' }], position)).toThrow(
      'begins with version 1',
    )
  })

  it('keeps the time and all options of the very first job', () => {
    const machine = combine({ reducer, ...coordination }, { main: 'reducer' })
    const first = (options: JobOptions, context: ApplyContext) =>
      machine
        .apply({}, { item: 'tea', options }, context)[0]
        .coordination!.tables.jobs.get(['mails', 1])
    const runAt = new Date(9)
    expect(first({ maxLosses: 1 }, position)).toMatchObject({ maxLosses: 1 })
    expect(first({ runAt }, { ...position, now: 5 })).toMatchObject({
      addedAt: 5,
      state: 'delayed',
    })
    expect(() => first({ runAt }, position)).toThrow('clock: true')
  })

  it('refuses a context whose command has ended', () => {
    const leak = {
      initial: 0,
      apply: (_: number, __: null, context: ApplyContext) => [0, context] as const,
    }
    const [, context] = combine({ leak, ...coordination }).apply({}, ['leak', null], position)
    expect(() => enqueue(context as ApplyContext, 'mails', 1)).toThrow('after apply has returned')
  })
})

describe('combine with SQLite', () => {
  it('names the part without main, and keeps its types', async () => {
    const machine = combine({ shop: sqlite(temporaryPath(), tables), ...coordination })
    const node = connected(raft({ id: 'a', machine, storage: memory() }))
    const { shop } = partsOf(node, machine)
    expectTypeOf(await node.apply(['shop', { item: 'tea' }])).toEqualTypeOf<number>()
    expectTypeOf(await shop.apply({ item: 'jam' })).toEqualTypeOf<number>()
    expect(await firstValueFrom(shop.query('items'))).toEqual(['tea', 'jam'])
  })

  it('keeps the jobs of a database that began with sqliteCoordination', async () => {
    const [path, storage] = [temporaryPath(), memory()]
    const before = connected(raft({ id: 'a', storage, machine: sqlite(path, sqliteCoordination) }))
    await coordinate(before).queue('mails').add('tea')
    await before.stop()
    const shop = sqlite(path, { migrations: sqliteCoordination.migrations, apply: () => null })
    const after = connected(raft({ id: 'a', storage, machine: combine({ shop, ...coordination }) }))
    expect(await coordinate(after).queue('mails').jobs('waiting')).toMatchObject([{ value: 'tea' }])
  })

  it('refuses an async apply that has added a job', async () => {
    const shop = sqlite(temporaryPath(), {
      apply: (_, order: Order, context) => Promise.resolve(addMail(context, order)),
    })
    const machine = combine({ shop, ...coordination }, { main: 'shop' })
    await machine.open()
    const results = await machine.apply(entriesOf([{ item: 'tea' }]))
    await machine.close()
    expect(String(valueOf(results[0]!))).toContain('promise')
  })

  it('explains what it cannot combine', () => {
    const shop = sqlite(temporaryPath(), tables)
    expect(() => combine({ shop, reducer: reducer as never })).toThrow('tables of "shop"')
    expect(() => combine({ shop, other: shop })).toThrow('parts.other')
    expect(() => combine({ shop: sqlite(NOTES), ...coordination })).toThrow('within its module')
    expect(() => combine({ shop, ...coordination }, { since: { coordination: 2 } })).toThrow(
      'number of migrations',
    )
  })
})
