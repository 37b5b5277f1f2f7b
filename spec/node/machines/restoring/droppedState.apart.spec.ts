import { isDeepStrictEqual } from 'node:util'
import { BehaviorSubject, concatMap, filter, firstValueFrom, map, merge } from 'rxjs'
import { share, take, type Observable } from 'rxjs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { combine, type Consistency, type Storage } from 'rxraft'
import { coordination } from 'rxraft/coordination'
import { memory } from 'rxraft/storage/memory'
import { Table } from 'rxraft/table'
import type { DiskRequest } from '../../../../lib/protocol/storage.ts'
import { collectGarbage } from '../../../support/memory.ts'
import { VirtualCluster } from '../../../support/virtualCluster.ts'

const heap = vi.hoisted(() => ({ used: 0, containerShare: 0 }))

vi.mock('../../../../node/machines/restoring/heapUse.ts', () => ({
  heapUseOfProcess: () => ({
    limit: 1e9,
    used: () => heap.used,
    lasting: () => 0,
    containerShare: () => heap.containerShare,
  }),
}))

type State = { readonly rows: Table<number, { text: string }>; readonly label: { name: string } }
type Query = 'size' | 'rows' | 'label' | 'range'

/** A snapshot of so many rows has three chunks. */
const ROWS = 60

/** `made` gets a weak reference to each row. */
const machineWith = (made: WeakRef<object>[] = []) => ({
  initial: { rows: Table.empty(), label: { name: 'first' } } as State,
  apply: ({ rows, label }: State, count: number): [State, number] => {
    for (let i = 0; i < count; i++) {
      const row = { text: String(rows.size).padEnd(10_000) }
      made.push(new WeakRef(row))
      rows = rows.with(rows.size, row)
    }
    return [{ rows, label }, rows.size]
  },
  query: ({ rows, label }: State, query: Query): unknown =>
    ({ size: rows.size, rows, label, range: rows.values() })[query],
})

/** A storage that reads the later chunks of a snapshot only while `isOpen$` is true. */
function gated(isOpen$: Observable<boolean>): Storage {
  const storage = memory()
  return (requests) => {
    const shared$ = requests.pipe(share())
    const isGated = (it: DiskRequest) => it.type === 'readChunk' && it.offset !== 0
    const whenOpen = <T>(it: T) =>
      isOpen$.pipe(
        filter(Boolean),
        take(1),
        map(() => it),
      )
    return storage(
      merge(
        shared$.pipe(filter((it) => !isGated(it))),
        shared$.pipe(filter(isGated), concatMap(whenOpen)),
      ),
    )
  }
}

/** Three servers with `ROWS` rows. `c` can be left behind, and stops in the middle of its restore. */
async function scene(options: object = {}, wrap = (machine: object): object => machine) {
  Object.assign(heap, { used: 9e8, containerShare: 0 })
  const servers = new VirtualCluster<State, number, number, Query, unknown>()
  onTestFinished(servers.stop)
  const [made, codes]: [WeakRef<object>[], string[]] = [[], []]
  const isOpen$ = new BehaviorSubject(false)
  const common = { members: ['a', 'b', 'c'], snapshotTailBytes: 0 }
  const log = ({ code }: { code: string }) => void codes.push(code)
  for (const id of 'ab') servers.restart(id, { ...common, machine: wrap(machineWith()) as never })
  await servers.settle(servers.node('a').ready())
  const machine = wrap(machineWith(made)) as never
  const c = servers.restart('c', { ...common, machine, storage: gated(isOpen$), log, ...options })
  const write = async (count: number) => {
    await servers.settle(servers.node('a').apply(count))
    servers.pass(200)
  }
  await write(ROWS)
  await servers.settle(c.ready())
  const snapshot = async (id: string) => servers.settle(firstValueFrom(servers.node(id).snapshot()))
  const install = async () => {
    servers.partition([['a', 'b'], ['c']])
    await write(1)
    await write(1)
    for (const id of 'ab') await snapshot(id)
    servers.partition(undefined)
    await servers.advance(1000, 100)
  }
  const finish = async () => {
    isOpen$.next(true)
    await servers.advance(500, 100)
  }
  const aliveRows = async () => {
    // A weak reference holds its target until the end of the task.
    await new Promise(setImmediate)
    collectGarbage()
    return made.filter((it) => it.deref() !== undefined).length
  }
  const size = (consistency: Consistency, timeout = 5000) =>
    firstValueFrom(c.query('size', { consistency, timeout }))
  return { servers, c, codes, write, snapshot, install, finish, aliveRows, size }
}

type Node = Awaited<ReturnType<typeof scene>>['c']
const sizeOf = (rows: unknown) => (rows as State['rows']).size
const countOf = (rows: unknown) => [...(rows as Iterable<unknown>)].length

const VIEWS: Record<string, (node: Node) => Observable<number>> = {
  state$: (node) => node.state$.pipe(map(({ rows }) => rows.size)),
  'a selector of a table': (node) => node.select(({ rows }) => rows).pipe(map(sizeOf)),
  'a selector of a number': (node) => node.select(({ rows }) => rows.size),
  'a selector of a list': (node) =>
    node.select(({ rows }) => [...rows.values()], isDeepStrictEqual).pipe(map(countOf)),
  'a live query of a table': (node) => node.liveQuery('rows').pipe(map(sizeOf)),
  'a live query with a comparer': (node) => node.liveQuery('rows', Object.is).pipe(map(sizeOf)),
  'a live query of an iterator': (node) =>
    node.liveQuery('range', (a, b) => countOf(a) === countOf(b)).pipe(map(countOf)),
  follow: (node) => node.follow().pipe(map((it) => ('state' in it ? it.state.rows.size : -1))),
}

describe('a follower without room for two states', () => {
  it.each([{}, { pureQueries: true }, { strict: true }])(
    'frees its old state under all kinds of views, which show only whole states, with %o',
    async (options) => {
      const { c, install, finish, aliveRows, codes } = await scene(options)
      const seen: Record<string, number[]> = {}
      const watch = (prefix: string) => {
        for (const [name, view] of Object.entries(VIEWS))
          view(c).subscribe((size) => (seen[prefix + name] ??= []).push(size))
      }
      const labels: unknown[] = []
      watch('')
      c.select(({ label }) => label, isDeepStrictEqual).subscribe((it) => labels.push(it))
      c.liveQuery('label').subscribe((it) => labels.push(it))
      await install()
      watch('late: ')
      expect(await aliveRows()).toBe(0)
      await finish()
      const expected = Object.keys(VIEWS).flatMap((name) => [
        [name, [ROWS, ROWS + 2]],
        [`late: ${name}`, [ROWS + 2]],
      ])
      expect(seen).toEqual(Object.fromEntries(expected))
      expect(labels).toHaveLength(2)
      expect(codes.filter((code) => code === 'state-dropped')).toHaveLength(1)
    },
  )

  it('frees the parts of `combine` where its container is short, and asks its machine afterwards', async () => {
    const { c, install, finish, aliveRows, servers } = await scene({}, (app) =>
      combine({ app: app as ReturnType<typeof machineWith>, ...coordination }, { main: 'app' }),
    )
    Object.assign(heap, { used: 0, containerShare: 0.8 })
    await install()
    const answer = firstValueFrom(c.tools.askMachine('size'))
    expect(await aliveRows()).toBe(0)
    await finish()
    expect(await servers.settle(answer)).toBe(ROWS + 2)
  })

  it('holds reads of every consistency until it has the new state, or fails them as retryable', async () => {
    const { c, servers, install, finish, size } = await scene()
    await servers.settle(size('linearizable'))
    await install()
    const kinds = ['stale', 'linearizable', { within: 1e6 }, { atLeast: 1 }] as const
    const reads = Promise.all(kinds.map((it) => size(it)))
    await expect(servers.settle(size('stale', 10))).rejects.toMatchObject({
      code: 'not-caught-up',
      retryable: true,
      message: expect.stringContaining('has had no memory to keep its old state') as string,
    })
    expect(await firstValueFrom(c.status$)).toMatchObject({ isReady: false })
    await finish()
    expect(await reads).toEqual(kinds.map(() => ROWS + 2))
  })

  it('fails a backup that would keep the old state, and lets a later one wait', async () => {
    const { c, servers, install, finish, aliveRows } = await scene()
    const read = async (chunks: AsyncIterator<Uint8Array>, most = Infinity) => {
      let bytes = 0
      for (let it; bytes < most && !(it = await chunks.next()).done;) bytes += it.value.length
      return bytes
    }
    const begin = () => c.backup({ consistency: 'stale' })[Symbol.asyncIterator]()
    const paused = [begin(), begin()]
    await servers.settle(Promise.all([read(paused[0]!, 1), read(paused[1]!, 50_000)]))
    await install()
    const later = read(begin())
    expect(await aliveRows()).toBe(0)
    for (const chunks of paused)
      await expect(servers.settle(read(chunks))).rejects.toMatchObject({ code: 'not-caught-up' })
    await finish()
    expect(await servers.settle(later)).toBeGreaterThan((ROWS + 2) * 10_000)
  })

  it('goes on with a second snapshot, and gives a consumer each commit once', async () => {
    const { c, servers, install, finish, size, write } = await scene()
    const [restored, handled]: [number[], unknown[]] = [[], []]
    c.restored$.subscribe((index) => restored.push(index))
    for (const id of 'abc')
      servers
        .node(id)
        .consume('mail', (commit) => void handled.push(commit.command), { after: 0 })
        .subscribe()
    await servers.advance(500, 100)
    await install()
    const read = size('stale', 20_000)
    await install()
    await finish()
    await write(3)
    expect([await read, restored.length]).toEqual([ROWS + 4, 1])
    expect(handled).toEqual([ROWS, 1, 1, 1, 1, 3])
  })

  it('can win an election, and applies commands once it has the new state', async () => {
    const { c, servers, install, finish } = await scene()
    await install()
    const leader = (await firstValueFrom(c.leader$))!.id
    await servers.settle(firstValueFrom(servers.node(leader).transfer('c')))
    const result = c.apply(1)
    await finish()
    expect(await servers.settle(result)).toBe(ROWS + 3)
  })

  it('stops without showing a state, and starts from the snapshot', async () => {
    const { c, servers, install, finish, size } = await scene()
    await install()
    const seen: unknown[] = []
    c.state$.subscribe({ next: (it) => seen.push(it), complete: () => seen.push('end') })
    const read = size('stale').catch((error: unknown) => error)
    await servers.settle(c.stop())
    expect([seen, await read]).toMatchObject([['end'], { code: 'stopped' }])
    const again = servers.restart('c')
    await finish()
    expect(await servers.settle(firstValueFrom(again.query('size')))).toBe(ROWS + 2)
  })

  it('fails with the error of its `restore`, and so do the reads that wait', async () => {
    const restore = () => {
      throw new Error('broken')
    }
    const { servers, install, finish, size } = await scene({}, (it) => ({ ...it, restore }))
    const failure = firstValueFrom(servers.failures$)
    await install()
    const read = size('stale').catch((error: unknown) => error)
    await finish()
    expect(await failure).toMatchObject({ id: 'c', error: { message: 'broken' } })
    expect(await read).toMatchObject({ code: 'stopped', cause: { message: 'broken' } })
  })

  it('frees its old state in a repair', async () => {
    const { c, servers, finish, aliveRows, size } = await scene()
    c.state$.subscribe()
    const repair = firstValueFrom(c.repair({ from: 'a' }))
    await servers.advance(2000, 100)
    expect(await aliveRows()).toBe(0)
    await finish()
    await servers.settle(repair)
    expect(await size('stale')).toBe(ROWS)
  })
})

it.each([['with room for two states', {}, 0]])(
  'a follower %s answers stale reads from its old state',
  async (_, options, used) => {
    const { install, size, aliveRows } = await scene(options)
    heap.used = used
    await install()
    expect([await size('stale'), await aliveRows()]).toEqual([ROWS, ROWS])
  },
)
