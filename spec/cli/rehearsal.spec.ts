import { randomUUID } from 'node:crypto'
import { createWriteStream, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { runInThisContext } from 'node:vm'
import { filter, firstValueFrom, lastValueFrom } from 'rxjs'
import { defineMachine, defineUpgrade, raft, type Machine } from 'rxraft'
import { archive, folder, type Stored } from 'rxraft/archive'
import { sqlite, type Database } from 'rxraft/machine/sqlite'
import { file } from 'rxraft/storage/file'
import { Table } from 'rxraft/table'
import { describe, expect, it, onTestFinished } from 'vitest'
import { releaseFiles } from '../../adapters/machine/sqlite/libsql/releaseFiles.ts'
import { describeRehearsal } from '../../cli/directory/rehearsal.ts'
import type { Rehearsal } from '../../extensions/archive/rehearsal/rehearse.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { libraryOf } from '../../tools/rig/released.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { rxraft } from '../kv/rxraft.ts'
import { itSampled, LONG } from '../support/releaseTier.ts'

const SOURCES = ['directory', 'archive', 'backup'] as const
const QUICK = { heartbeat: 5, electionTimeout: [20, 40], log: false } as const
const sell = (by: number) => ({ type: 'sell', by })

/** Runs one server, which fails the command 13, and leaves all three sources. */
async function stopped(machine: (directory: string) => object, hasSnapshot = false) {
  const root = newDirectory()
  const [directory, backup] = [join(root, 'data'), join(root, 'shop.backup')]
  const own = machine(directory) as Machine<unknown, unknown, unknown>
  const node = raft({
    id: 'a',
    machine: own,
    storage: file(directory, { segmentSize: 1 << 16 }),
    snapshotTailBytes: 0,
    ...QUICK,
  })
  node.connect()
  onTestFinished(() => node.stop())
  await node.apply(sell(1))
  const stored: Stored[] = []
  archive(node, folder(join(root, 'archive'))).subscribe((it) => stored.push(it))
  await eventually(() => stored.some(({ kind }) => kind === 'backup'), 'a backup')
  if (hasSnapshot) await lastValueFrom(node.snapshot())
  for (const by of [2, 13, 3]) await node.apply(sell(by)).catch(() => undefined)
  await pipeline(node.backup(), createWriteStream(backup))
  await node.stop()
  await releaseFiles('libsql')
  return { root, directory, backup, archive: join(root, 'archive') }
}

/** The module of a release hands over the machine of the test. */
function moduleOf(machine: object): string {
  const [name, path] = [randomUUID(), join(newDirectory(), 'machine.mjs')]
  Reflect.set(process, name, machine)
  onTestFinished(() => void Reflect.deleteProperty(process, name))
  writeFileSync(path, `export const machine = process['${name}']`)
  return path
}

const verify = (place: string, machine: object, ...flags: string[]) =>
  rxraft('verify', place, '--machine', moduleOf(machine), ...flags)

const verdict = (code: number, text: RegExp) => ({
  code,
  [code === 0 ? 'out' : 'err']: expect.stringMatching(text) as string,
})

const filesIn = (root: string) =>
  readdirSync(root, { recursive: true, encoding: 'utf8' })
    .map((name) => join(root, name))
    .filter((path) => statSync(path).isFile())
    .map((path) => [path, statSync(path).ctimeMs, readFileSync(path).length])

describe('a reducer', () => {
  type Sales = Table<number, { readonly by: number }>
  const shop = (factor = 1, type = 'sell') =>
    defineMachine({
      initial: Table.empty<number, { readonly by: number }>({ indexes: ['by'] }),
      commands: {
        [type as 'sell']: (sales: Sales, { by }: { by: number }) => {
          if (by === 13 && factor === 1) throw new Error('unlucky')
          return [sales.with(by, { by: (by === 13 ? 1 : Math.abs(factor)) * by }), 'sold'] as const
        },
        refund: (sales) => [sales, 'refunded'],
      },
    })
  const upgraded = (upgrade: (sales: Sales) => Sales) =>
    defineUpgrade(shop(), { version: 1, upgrade, commands: {} })
  const refusing = (sales: Sales): Sales => {
    if (sales.size > 0) throw new Error('no such sale')
    return sales
  }
  const releases = [
    ['changes nothing', shop(), 0, /The deploy is safe/],
    ['mends a handler that has thrown', shop(-1), 0, /The deploy is safe/],
    [
      'upgrades',
      upgraded((it) => it.mapRows((row) => row)),
      0,
      /version 0 to 1 succeeds on a copy/,
    ],
    ['throws in its upgrade', upgraded(refusing), 1, /version 0 to 1 fails: no such sale/],
    [
      'reads the clock in its upgrade',
      upgraded((it) => it.mapRows((row) => ({ ...row, by: Date.now() }))),
      1,
      /other data in state each time/,
    ],
    ['has an async upgrade', upgraded((it) => Promise.resolve(it) as never), 1, /upgrade is async/],
    ['loses an index', upgraded((it) => Table.from(it)), 1, /loses the index "by"/],
    ['edits a handler', shop(2), 1, /NOT safe:\n- this code gives other data in state/],
    [
      'renames a command',
      shop(1, 'buy'),
      1,
      /the command "sell" at entry \d+ has succeeded in the cluster, and fails/,
    ],
  ] as const

  itSampled(SOURCES, 3)(
    'each release gets its verdict on a %s, which stays as it is',
    async (source) => {
      const places = await stopped(() => shop(), source !== 'archive')
      const before = filesIn(places.root)
      for (const [name, machine, code, text] of source === 'backup'
        ? releases.slice(0, 7)
        : releases) {
        const outcome = await verify(places[source], machine)
        expect(outcome, name).toMatchObject(verdict(code, text))
      }
      expect(filesIn(places.root)).toEqual(before)
    },
  )

  it('the output names what was not tried, also as JSON', async () => {
    const { directory, backup } = await stopped(() => shop())
    expect((await verify(backup, shop(2))).out).toContain('No command was replayed')
    expect((await verify(directory, shop())).out).toContain('so not tried: refund.')
    expect(JSON.parse((await verify(directory, shop(), '--json')).out)).toEqual({
      rehearsal: {
        isSafe: true,
        problems: [],
        commands: 4,
        failAtLevel: [],
        unverified: [],
        notReplayed: ['refund'],
      },
    })
  })

  it('the commands of an archive are tried, although later backups have none', async () => {
    const places = await stopped(() => shop())
    for (let i = 0; i < 2; i++) {
      const node = raft({ id: 'a', machine: shop(), storage: file(places.directory), ...QUICK })
      node.connect()
      onTestFinished(() => node.stop())
      await node.apply({ type: 'refund' })
      const stored$ = archive(node, folder(places.archive), { backupEvery: 1_000 })
      await firstValueFrom(stored$.pipe(filter(({ kind }) => kind === 'backup')))
      await node.stop()
    }
    expect(await verify(places.archive, shop())).toMatchObject(
      verdict(0, /replayed: 5\.\nThe deploy is safe\./),
    )
    expect(await verify(places.archive, shop(2))).toMatchObject(
      verdict(1, /NOT safe:\n- this code gives other data/),
    )
  })

  it('a write that JavaScript ignores is found', async () => {
    const counter = (write: (stock: object) => unknown) =>
      defineMachine({ initial: { n: 1 }, commands: { sell: (it) => [(write(it), it), 0] } })
    const { directory } = await stopped(() => counter(() => undefined))
    const sloppy = runInThisContext('(stock) => { stock.n-- }') as () => void
    expect(await verify(directory, counter(sloppy))).toMatchObject(verdict(1, /"sell".*in place/))
  })

  it('another `initial` is found in a snapshot', async () => {
    const counter = (limit: number) =>
      defineMachine({
        initial: { limit, sold: 0 },
        commands: { sell: (it) => [{ ...it, sold: it.sold + 1 }, 0] },
      })
    const { backup } = await stopped(() => counter(1))
    expect(await verify(backup, counter(2))).toMatchObject(verdict(1, /another `initial`/))
  })

  it('a directory on which a server runs is refused', async () => {
    const directory = newDirectory()
    const node = raft({
      id: 'a',
      machine: shop(),
      storage: file(directory, { segmentSize: 1 << 16 }),
      ...QUICK,
    })
    node.connect()
    onTestFinished(() => node.stop())
    await node.ready()
    expect(await verify(directory, shop())).toMatchObject({
      code: 1,
      err: expect.stringContaining('stop it') as string,
    })
  })
})

describe('SQLite', () => {
  const SCHEMA = 'create table sale (by integer check (by <> 13))'
  const books = ({
    directory = newDirectory(),
    more = [] as string[],
    sql = 'insert into sale values (:by)',
    first = SCHEMA,
  } = {}) =>
    sqlite(join(directory, 'books.db'), {
      migrations: [first, ...more],
      commands: {
        sell: (db: Database, { by }: { by: number }) => db.exec(sql.replace(':by', String(by))),
      },
    })
  const releases = [
    [{}, 0, /The deploy is safe/],
    [{ more: ['create unique index i on sale (by)'] }, 0, /version 1 to 2 succeeds/],
    [
      { more: ['create unique index i on sale (by > 0)'] },
      1,
      /1 to 2 fails: migration 2 failed: UNIQUE/,
    ],
    [{ first: 'create table sale (by)' }, 1, /NOT safe:\n- .*migration/],
    [{ sql: 'insert into sale values (2 * :by)' }, 1, /other data in the database/],
    [
      { sql: 'insert into sale values (:by); create table if not exists more (v)' },
      1,
      /other data in the database/,
    ],
  ] as const

  itSampled(SOURCES, 3)(
    'each release gets its verdict on a %s, which stays as it is',
    async (source) => {
      const places = await stopped((directory) => books({ directory }))
      const before = filesIn(places.root)
      for (const [edit, code, text] of source === 'backup' ? releases.slice(0, 4) : releases) {
        const outcome = await verify(
          places[source],
          books({
            ...edit,
            more: [...('more' in edit ? edit.more : [])],
            directory: places.directory,
          }),
        )
        expect(outcome).toMatchObject(verdict(code, text))
      }
      expect(filesIn(places.root)).toEqual(before)
    },
  )

  it('a migration that has failed in the cluster, and is corrected, is no danger', async () => {
    const { directory } = await stopped((directory) => books({ directory }))
    const machine = books({ directory, more: ['create unique index i on sale (by > 0)'] })
    const node = raft({
      id: 'a',
      machine,
      storage: file(directory, { segmentSize: 1 << 16 }),
      ...QUICK,
    })
    node.connect()
    await node.ready()
    await expect(node.promises.upgrade()).rejects.toThrow('UNIQUE')
    await node.stop()
    const corrected = books({ directory, more: ['create index i on sale (by > 0)'] })
    expect(await verify(directory, corrected)).toMatchObject(verdict(0, /1 to 2 succeeds/))
  })

  it('a database outside the directory is found by its path, and needed after a snapshot', async () => {
    const elsewhere = newDirectory()
    const { directory } = await stopped(() => books({ directory: elsewhere }), true)
    const more = ['create unique index i on sale (by > 0)']
    expect((await verify(directory, books({ directory: elsewhere, more }))).err).toContain('UNIQUE')
  })
})

it('a verdict is qualified if the archive has left data unverified', () => {
  const none = { problems: [], failAtLevel: [], unverified: [], notReplayed: [] }
  const verdictWith = (places: string[]) =>
    describeRehearsal({ isSafe: true, commands: 1, ...none }, places).at(-1)
  expect(verdictWith([])).toBe('The deploy is safe.')
  expect(verdictWith(['state.prices'])).toBe('The deploy is safe, as far as this data shows.')
})

it('the commands of a cluster of 0.9 that would fail at level 8 are named', LONG, async () => {
  const machine = () => ({
    initial: { items: [] as number[] },
    apply(state: { items: number[] }, { type }: { type: string }) {
      if (type === 'push') state.items.push(1)
      return (type === 'alone' ? [state] : [{ items: [...state.items, 2] }, 0]) as never
    },
  })
  const [old, directory] = [await libraryOf(), newDirectory()]
  const node = old.raft({
    id: 'a',
    machine: machine(),
    storage: old.file(directory),
    strict: false,
    ...QUICK,
  })
  node.connect()
  for (const type of ['push', 'copy', 'alone', 'push']) await node.apply({ type })
  await node.stop()
  const { code, out } = await verify(directory, machine(), '--json')
  const { problems, failAtLevel } = (JSON.parse(out) as { rehearsal: Rehearsal }).rehearsal
  expect({ code, problems, failAtLevel }).toMatchObject({
    code: 1,
    problems: [],
    failAtLevel: [
      { type: 'push', count: 2, error: expect.stringContaining('in place') as string },
      { type: 'alone', count: 1, error: expect.stringContaining('return a pair') as string },
    ],
  })
  expect((await verify(directory, machine())).err).toMatch(
    /"push" at entry \d+ would fail under the newest rules/,
  )
})
