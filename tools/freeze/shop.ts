// An application that stores every kind of data that its release has. It runs with any release.
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { ClassicLevel } from 'classic-level'
import { filter, firstValueFrom, lastValueFrom, NEVER, tap, timeout } from 'rxjs'
import type { ApplyContext, RaftNode, RequestId } from 'rxraft'
import { waitForDirectory } from 'rxraft/storage/file'
import { eventually } from '../rig/eventually.ts'
import { releasesFrom, type Library, type Release } from '../rig/released.ts'
import type { Old } from './fixture.ts'

export interface Shop {
  readonly state: 'reducer' | 'table' | 'sqlite'
  readonly home: 'file' | 'level' | 'lmdb' | 'replica' | 'sameHost'
  /** The release that has written the data. The shop uses only what that one has. */
  readonly release: Release
}

type Node = RaftNode<unknown, unknown, unknown, unknown>
type Seats = ReadonlyMap<string, Row>
interface Row {
  readonly owner: string
  readonly at: Date
}

/** The longest delay. */
const LONGEST_MS = 1e12
/** The clock stands before the first timer of any fixture. */
const NOW = { now: () => 1.8e12 }
const SMALL = { segmentSize: 1 << 16 }

const since = ({ release }: Shop, first: Release) => releasesFrom(first).includes(release)
const hasJobs = (shop: Shop) => since(shop, shop.state === 'sqlite' ? '101af34' : '0.2')
/** Commands need the name of their part until `combine` has a main one. */
const toApp = (shop: Shop, value: unknown) =>
  hasJobs(shop) && !since(shop, '101af34') ? ['app', value] : value

function machineOf(library: Library, shop: Shop, directory: string) {
  function book(seat: string, context: ApplyContext, isTaken: boolean): string {
    if (isTaken) throw new Error(`${seat} is taken`)
    if (since(shop, '101af34')) library.enqueue(context, 'mails', seat)
    return `booked ${seat}`
  }
  const row = { owner: 'adä 😀', at: new Date(1e12) }
  const inMemory = <S extends Seats>(initial: S, add: (seats: S, seat: string) => S) => ({
    initial,
    apply: (seats: S, seat: string, context: ApplyContext) => {
      const result = book(seat, context, seats.has(seat))
      return [add(seats, seat), result] as const
    },
    query: (seats: S) => [...seats].map(([seat, { owner, at }]) => [seat, owner, at.getTime()]),
  })
  const app = {
    reducer: () => inMemory<Seats>(new Map(), (seats, seat) => new Map(seats).set(seat, row)),
    table: () =>
      inMemory(library.Table.empty<string, Row>({ indexes: ['owner'] }), (seats, seat) =>
        seats.with(seat, row),
      ),
    sqlite: () =>
      library.sqlite(join(directory, 'seats.db'), {
        driver: 'libsql',
        migrations: ['create table seats (seat text primary key, owner text, at integer)'],
        apply: (db, seat: string, context) => {
          const sql = 'insert or ignore into seats values (?, ?, ?)'
          return book(seat, context, db.run(sql, seat, row.owner, +row.at).changes === 0)
        },
        query: (db) => db.all('select * from seats order by seat').map(Object.values),
      }),
  }[shop.state]() as never
  if (!hasJobs(shop)) return app
  const options = since(shop, '101af34') ? { main: 'app' as const } : undefined
  return library.combine({ app, ...library.coordination }, options) as never
}

/** Resolves with a server that leads, and with the function that ends it as a crash would. */
async function start(library: Library, shop: Shop, directory: string) {
  mkdirSync(directory, { recursive: true })
  const { home } = shop
  const machine = machineOf(library, shop, directory)
  const options = {
    ...(since(shop, '0.2') && NOW),
    machine,
    snapshotEntries: 10_000,
    snapshotTailBytes: 0,
    log: false as const,
  }
  const log = join(directory, 'log')
  const database = home === 'level' ? new ClassicLevel(log) : undefined
  const storageOf = () =>
    database
      ? library.level(database)
      : home === 'lmdb'
        ? library.lmdb(log)
        : library.file(log, SMALL)
  const isReplica = home === 'replica' || home === 'sameHost'
  const place = { directory: log, file: SMALL, ...(home === 'sameHost' && { sameHost: true }) }
  const node = (
    isReplica
      ? await library.replica({ ...options, ...place })
      : library.raft({ ...options, id: 'a', storage: storageOf() })
  ) as Node
  const running = node.connect()
  await firstValueFrom(node.role$.pipe(filter(({ role }) => role === 'leader')))
  async function crash(): Promise<void> {
    if (Symbol.asyncDispose in running) await running[Symbol.asyncDispose]()
    else (running as { unsubscribe(): void }).unsubscribe()
    if (database) await database.close()
    else await waitForDirectory(log)
  }
  const book = async (seat: string, request?: RequestId) => {
    const last = await lastValueFrom(node.propose(toApp(shop, seat), request && { request }))
    return 'result' in last && last.result
  }
  return { node, book, crash }
}

async function startJobs(library: Library, shop: Shop, node: Node): Promise<void> {
  const coordinator = library.coordinate(node, { sessionTimeout: 3_600_000 })
  const reports = coordinator.queue<string>('reports')
  await reports.add('first', { priority: 3, key: 'ada' })
  await reports.add('later', { delay: LONGEST_MS })
  await coordinator.shared<object>('flags', {}).set({ isOpen: true })
  coordinator
    .lock('door')
    .hold(() => NEVER)
    .subscribe({ error: () => undefined })
  await firstValueFrom(coordinator.lock('door').holder$.pipe(filter(Boolean)))
  if (since(shop, '0.6')) await reports.setSchedule('rare', { every: LONGEST_MS }, 'scheduled')
}

const booksOf = (shop: Shop, node: Node) =>
  node.consume('books', () => undefined, {
    after: 0,
    ...(since(shop, '620b42d') ? { results: true } : {}),
  })

const positionOf = (shop: Shop, node: Node): number =>
  (since(shop, '620b42d')
    ? node.consumerStatus()[0]?.position
    : (node as unknown as { consumers(): { books?: number } }).consumers().books) ?? 0

/** Writes a snapshot and a log behind it. Both have a command that has failed. */
async function fill(library: Library, shop: Shop, directory: string) {
  const { node, book, crash } = await start(library, shop, directory)
  if (hasJobs(shop)) await startJobs(library, shop, node)
  if (since(shop, '101af34')) {
    const consuming = booksOf(shop, node).subscribe()
    await book('0Z')
    const { appliedIndex } = await firstValueFrom(node.status$)
    await eventually(() => positionOf(shop, node) >= appliedIndex)
    consuming.unsubscribe()
  }
  const request = { session: await firstValueFrom(node.session()), sequence: 0, lowest: 0 }
  await book('1A', request)
  await book('1A').catch(String)
  await lastValueFrom(node.snapshot())
  await book('2B')
  await book('2B').catch(String)
  const backup = since(shop, '101af34') ? await buffer(node.backup()) : undefined
  await crash()
  return { request, backup }
}

async function jobsIn(library: Library, shop: Shop, node: Node) {
  const coordinator = library.coordinate(node)
  const reports = coordinator.queue('reports')
  const list = async (name: string, state: 'waiting' | 'delayed') =>
    (await coordinator.queue(name).jobs(state)).map(({ id, value }) => ({ id, value }))
  const holder = await firstValueFrom(coordinator.lock('door').holder$)
  const schedule = since(shop, '0.6') ? await reports.getSchedule('rare') : undefined
  return {
    mails: await list('mails', 'waiting'),
    reports: [await list('reports', 'waiting'), await list('reports', 'delayed')],
    flags: await coordinator.shared('flags', {}).get(),
    fence: holder?.fence,
    schedule: schedule && { next: schedule.next, value: schedule.value },
  }
}

/** The commits that wait for the consumer, or the code of the error that says why they are gone. */
async function backlogOf(shop: Shop, node: Node) {
  const backlog: unknown[] = []
  const commits$ = booksOf(shop, node)
  const last$ = commits$.pipe(
    tap((it) => backlog.push([it.command, 'result' in it && it.result])),
    filter(({ command }) => command === '2B'),
    timeout(45_000),
  )
  return firstValueFrom(last$).then(
    () => backlog,
    (error: { code?: string }) => error.code ?? Promise.reject(error as Error),
  )
}

/** Reads all that is stored, and repeats the request. */
export async function contentsOf(
  library: Library,
  shop: Shop,
  directory: string,
  request?: RequestId,
) {
  const { node, book, crash } = await start(library, shop, directory)
  try {
    return {
      seats: (await firstValueFrom(node.query(toApp(shop, null)))) as unknown[],
      repeated: request && (await book('1A', request)),
      jobs: hasJobs(shop) ? await jobsIn(library, shop, node) : undefined,
      // A backup of that release lacks the commits of a consumer.
      backlog: since(shop, request ? '101af34' : '620b42d')
        ? await backlogOf(shop, node)
        : undefined,
    }
  } finally {
    await crash()
  }
}

/** Books one more seat, takes a snapshot, and books another one behind it. Resolves with the seats after a restart. */
export async function seatsAfterWrites(library: Library, shop: Shop, directory: string) {
  const first = await start(library, shop, directory)
  try {
    await first.book('3C')
    await lastValueFrom(first.node.snapshot())
    await first.book('4D')
  } finally {
    await first.crash()
  }
  const { node, crash } = await start(library, shop, directory)
  return firstValueFrom(node.query(toApp(shop, null))).finally(crash)
}

/** Restores the backup of a fixture, and resolves with the new directory. */
export async function restore(library: Library, fixture: string, into = fixture): Promise<string> {
  const [backup, directory] = [readFileSync(join(fixture, 'backup')), join(into, 'restored')]
  await library.restoreCluster(library.file(join(directory, 'log'), SMALL), { backup, id: 'a' })
  return directory
}

/** Leaves `data` and `backup`, and resolves with what the release itself reads from each. */
export async function writeShop({ library, directory }: Old, shop: Shop) {
  const { request, backup } = await fill(library, shop, join(directory, 'data'))
  const copy = mkdtempSync(join(tmpdir(), 'frozen-'))
  cpSync(join(directory, 'data'), copy, {
    recursive: true,
    filter: (it) => !statSync(it).isSocket(),
  })
  const contents = await contentsOf(library, shop, copy, request)
  let restored
  if (backup !== undefined && shop.home === 'file') {
    writeFileSync(join(directory, 'backup'), backup)
    restored = await contentsOf(library, shop, await restore(library, directory, copy))
  }
  rmSync(copy, { recursive: true })
  return { request, contents, restored }
}
