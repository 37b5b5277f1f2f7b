import { buffer } from 'node:stream/consumers'
import { concat, NEVER, of } from 'rxjs'
import { combine, defineMachine, defineUpgrade, restoreCluster } from 'rxraft'
import { crc32 } from 'rxraft/storage/custom'
import { memory, memoryDisk, type MemoryDisk } from 'rxraft/storage/memory'
import { Table } from 'rxraft/table'
import { VirtualClock } from '../../../../tools/simulator/time/virtualClock.ts'
import { describe, expect, it } from 'vitest'
import type { Step } from '../../../../lib/protocol/turn.ts'
import { snapshots } from '../../../../operators/engine/effects/snapshots.ts'
import { Servers } from './servers.ts'

type Seats = ReadonlyMap<string, string>
type Fields = Readonly<Record<string, unknown>>

const plain = {
  initial: new Map(),
  apply: (seats: Seats, seat: string) => [new Map(seats).set(seat, 'ada'), 'booked'],
}
const inEntries = {
  ...plain,
  snapshot: (seats: Seats) => seats.entries(),
  restore: (seats: Map<string, string>, [seat, name]: [string, string]) => seats.set(seat, name),
}
const BOOKED = new Map([
  ['1A', 'ada'],
  ['2B', 'ada'],
])

/** Release 0.4 wrote no form. A reader ignores a field that it does not know, so this renames it. */
function dropForm(disk: MemoryDisk): void {
  const bytes = Buffer.from(disk.snapshot!.bytes)
  bytes.write('gone', bytes.indexOf('form'))
  disk.snapshot = { ...disk.snapshot!, bytes, checksum: crc32(bytes) }
}

const FORMS = [
  ['with a form', { hasForm: true }],
  ['without a form', { hasForm: false }],
] as const

/** A lone server takes a snapshot with one release, and starts with another. */
function deployed(
  before: object,
  after: object,
  { hasForm = true, ...options }: Record<string, unknown> = {},
  commands: unknown[] = ['1A', '2B'],
) {
  const disk = memoryDisk()
  const servers = new Servers(before, 'a', { storage: memory(disk), ...options })
  servers.apply(...commands)
  servers.snapshot()
  if (!hasForm) dropForm(disk)
  servers.start(after, 'a')
  return servers
}

const indexed = (indexes: 'owner'[]) =>
  defineMachine({
    initial: Table.empty<string, { owner: string }>({ indexes }),
    commands: {
      book: (seats, { seat }: { seat: string }) => [seats.with(seat, { owner: 'ada' }), 'ok'],
    },
  })
const bookings = (count: number) =>
  Array.from({ length: count }, (_, i) => ({ type: 'book', seat: `seat ${i}` }))

describe.each(FORMS)('a snapshot %s', (_, options) => {
  const list = { initial: [], apply: (all: string[], seat: string) => [[...all, seat], 'ok'] }
  const byName = {
    initial: {},
    apply: (all: Fields, seat: string) => [{ ...all, [seat]: 1 }, 'ok'],
  }
  const inField = {
    initial: { seats: new Map() },
    apply: ({ seats }: { seats: Seats }, seat: string) => [
      { seats: plain.apply(seats, seat)[0] },
      'ok',
    ],
  }

  it.each<[string, object, object, unknown]>([
    ['a Map', plain, inEntries, BOOKED],
    [
      'an object of keys',
      byName,
      {
        snapshot: (all: Fields) => Object.entries(all).map(([key, value]) => ({ key, value })),
        restore: (all: Fields, { key, value }: Fields) => ({ ...all, [key as string]: value }),
      },
      { '1A': 1, '2B': 1 },
    ],
    [
      'a field, whose `restore` throws at a whole state',
      inField,
      {
        snapshot: ({ seats }: { seats: Seats }) => seats.entries(),
        restore: ({ seats }: { seats: Map<string, string> }, [seat, name]: [string, string]) => ({
          seats: seats.set(seat, name),
        }),
      },
      { seats: BOOKED },
    ],
    [
      'a list in slices',
      list,
      {
        snapshot: (all: string[]) => all.map((seat) => [seat]),
        restore: (all: string[], more: string[]) => [...all, ...more],
      },
      ['1A', '2B'],
    ],
  ])('is whole after a release adds hooks to %s', (_, before, hooks, state) => {
    const servers = deployed(before, { ...before, ...hooks }, options)
    expect([servers.state(), servers.warnings]).toEqual([state, []])
  })

  it('is whole after a part of `combine` has gained hooks', () => {
    const [before, after] = [plain, inEntries].map((seats) => combine({ seats } as never) as object)
    const commands = ['1A', '2B'].map((seat) => ['seats', seat])
    expect(deployed(before!, after!, options, commands).state()).toEqual({ seats: BOOKED })
  })

  it('keeps its only piece apart from a whole state', () => {
    const lists = {
      initial: [],
      apply: (all: string[][], seat: string) => [[...all, [seat, 'ada']], 'ok'],
      snapshot: (all: string[][]) => all,
      restore: (all: string[][], row: string[]) => [...all, row],
    }
    expect(deployed(lists, lists, options, ['1A']).state()).toEqual([['1A', 'ada']])
  })

  it('starts with a `restore` that converts the old state to another shape', () => {
    const converting = {
      ...inEntries,
      restore: (seats: Map<string, string>, piece: string[]) =>
        piece[1] === 'ada' ? seats.set(piece[0]!, 'ada') : new Map(piece.map((it) => [it, 'ada'])),
    }
    const servers = deployed(list, converting, options)
    expect([servers.outcome('a'), servers.state()]).toEqual(['ready', BOOKED])
  })

  it('stops a release without the hooks, and the old one starts again', () => {
    const servers = deployed(inEntries, plain, options)
    expect(servers.outcome('a')).toBe('snapshot-unreadable')
    servers.start(inEntries, 'a')
    expect(servers.state()).toEqual(BOOKED)
  })

  it('gains the index that the code has gained', () => {
    const servers = deployed(indexed([]), indexed(['owner']), options, bookings(2))
    expect(servers.state()).toMatchObject({ indexes: ['owner'] })
  })

  it('gains the index that an upgrade has gained', () => {
    const map = defineMachine({
      initial: new Map<string, { owner: string }>(),
      commands: { book: (seats) => [seats, 'ok'] },
    })
    const release = (indexes: 'owner'[]) =>
      defineUpgrade(map, {
        version: 1,
        upgrade: (seats) => Table.from(seats, { indexes }),
        commands: { book: (seats) => [seats.with('1A', { owner: 'ada' }), 'ok'] },
      })
    const servers = deployed(release([]), release(['owner']), options, bookings(1))
    expect(servers.state()).toMatchObject({ indexes: ['owner'] })
  })
})

it('a table gains a large index on a follower, which reports the restore once', () => {
  const rows = Array.from({ length: 10_000 }, (_, i) => [`seat ${i}`, { owner: 'ada' }] as const)
  const large = { ...indexed([]), initial: Table.from(rows) }
  const servers = new Servers(large, 'abc', { snapshotTailBytes: 0 })
  servers.cluster.partition([['a', 'b'], ['c']])
  servers.start({ ...large, initial: Table.from(rows, { indexes: ['owner'] }) }, 'c', {}, 0)
  servers.apply(...bookings(2))
  servers.snapshot()
  const restores: number[] = []
  servers.cluster.node('c').restored$.subscribe((index) => restores.push(index))
  servers.cluster.partition(undefined)
  servers.cluster.pass(3_000)
  const { indexes, size } = servers.state('c') as Table<string, object>
  expect([restores.length, indexes, size]).toEqual([1, ['owner'], 10_000])
})

it('a snapshot loses the index that the code has lost', () => {
  const servers = deployed(indexed(['owner']), indexed([]), {}, bookings(2))
  expect(servers.state()).toMatchObject({ indexes: [] })
})

it('the last steps of a restore pause, and the node waits for them', () => {
  const clock = new VirtualClock()
  let [now, left] = [0, 100]
  const schedule: VirtualClock['schedule'] = (...args) => clock.schedule(...args)
  const scheduler = { now: () => now, schedule }
  function* steps(): Generator<void, void> {
    for (; left > 0; left--) yield void now++
  }
  const machine = {
    capture: () => expect.unreachable(),
    restore: () => undefined,
    finishRestore: steps,
  }
  const step = { state: { snapshots: {} }, disk: [], restore: { mark: { index: 7 }, isLast: true } }
  const events: unknown[] = []
  concat(of(step as unknown as Step), NEVER)
    .pipe(snapshots(machine, scheduler))
    .subscribe((event) => events.push(event))
  expect([left > 90, events]).toEqual([true, []])
  clock.runUntil(100)
  expect([left, events]).toMatchObject([0, [{ type: 'pieceRestored', index: 7 }]])
})

describe('a `restore` that gives another state', () => {
  const counted = {
    initial: { seats: [], count: 0 },
    apply: ({ seats, count }: { seats: string[]; count: number }, seat: string) => [
      { seats: [...seats, seat], count: count + 1 },
      'ok',
    ],
    snapshot: ({ seats }: { seats: string[] }) => seats,
    restore: (state: { seats: string[] }, seat: string) => ({
      ...state,
      seats: [...state.seats, seat],
    }),
  }

  it('is named, with the field that it loses', () => {
    const servers = deployed(counted, counted, { strict: true })
    expect(servers.outcome('a')).toBe('ready')
    expect(servers.warnings).toEqual([
      expect.stringMatching(/^a restore-differs: .* in state\.count/),
    ])
  })

  it('is right if it keeps the `fingerprint`', () => {
    const cached = { ...counted, fingerprint: ({ seats }: { seats: string[] }) => seats.length }
    expect(deployed(cached, cached).warnings).toEqual([])
  })

  it('is not looked for with a `fingerprint` that throws', () => {
    const fingerprint = () => expect.unreachable('the state has no last row yet')
    expect(deployed({ ...plain, fingerprint }, { ...plain, fingerprint }).state()).toEqual(BOOKED)
  })

  it('stops the server if it misreads a whole state, and no pieces can replace that', () => {
    const later = {
      ...inEntries,
      async *snapshot(seats: Seats) {
        yield* await Promise.resolve(seats)
      },
    }
    expect(deployed(plain, later).outcome('a')).toBe('snapshot-unreadable')
  })
})

describe('the fields of `initial`', () => {
  const withFields = (initial: Fields, field = 'seats') => ({
    initial,
    apply: (state: Fields, seat: string) => [{ ...state, [field]: seat }, 'ok'],
  })
  const first = withFields({ seats: '' })
  const withLimit = withFields({ seats: '', limit: 5 })

  it('are added to a snapshot', () => {
    expect(deployed(first, withLimit).state()).toEqual({ seats: '2B', limit: 5 })
  })

  it('are added to a backup', async () => {
    const servers = new Servers(first, 'a')
    servers.apply('1A')
    const backup = await servers.cluster.settle(buffer(servers.cluster.node('a').backup()))
    const storage = memory()
    await restoreCluster(storage, { backup, id: 'a' })
    servers.start(withLimit, 'a', { storage })
    expect([servers.state(), servers.warnings]).toEqual([{ seats: '1A', limit: 5 }, []])
  })

  it('are not added to a snapshot without a form, and the node says so', () => {
    const servers = deployed(first, withLimit, { hasForm: false })
    expect([servers.state(), servers.codes()]).toEqual([{ seats: '2B' }, ['a restore-differs']])
  })

  it('do not return after a command has deleted them', () => {
    const deleting = { ...withLimit, apply: (_: Fields, seats: string) => [{ seats }, 'ok'] }
    expect(deployed(deleting, deleting).state()).toEqual({ seats: '2B' })
  })

  it('are not added where an upgrade would have removed them', () => {
    const upgrade = ({ seats }: Fields) => ({ seats })
    const [before, after] = [first, withLimit].map((it) => ({ ...it, version: 1, upgrade }))
    expect(deployed(before!, after!).state()).toEqual({ seats: '2B' })
  })

  it('are removed from a snapshot if no command has touched them', () => {
    expect(deployed(withLimit, first).state()).toEqual({ seats: '2B' })
  })

  it('stay in a snapshot if they hold data', () => {
    const both = withFields({ seats: '', last: '' }, 'last')
    expect(deployed(both, first).state()).toEqual({ seats: '', last: '2B' })
  })

  it('keep the value of the snapshot, and the node says so', () => {
    const servers = deployed(withLimit, withFields({ seats: '', limit: 9 }))
    expect([servers.state(), servers.codes()]).toEqual([
      { seats: '2B', limit: 5 },
      ['a restore-differs'],
    ])
  })

  it('cannot be renamed', () => {
    const servers = deployed(first, withFields({ places: '' }, 'places'))
    expect(servers.errors.a?.message).toMatch(/state\.seats.*state\.places.*deploy-checks\.md/)
  })
})

describe('a main part', () => {
  const app = { initial: 0, apply: (n: number) => [n + 1, n] }
  const without = combine({ seats: plain } as never) as object
  const withMain = combine({ app, seats: plain } as never, { main: 'app' } as never) as object

  it('can be taken back before its first command', () => {
    expect(deployed(withMain, without, {}, [['seats', '1A']]).outcome('a')).toBe('ready')
  })

  it('cannot afterwards', () => {
    expect(deployed(withMain, without, {}, ['add']).errors.a?.message).toContain('option `main`')
  })
})
