import { firstValueFrom } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { delayed } from '../../../tools/simulator/durable/databaseFaults.ts'
import {
  SimulatedDatabase,
  type DurableStore,
} from '../../../tools/simulator/durable/simulatedDatabase.ts'
import { verdictOn } from '../../../lib/protocol/comparison/verdict.ts'
import { Servers } from '../machines/durable/support.ts'

const HOUR = 3_600_000

/** The value 9 is a flipped 1. With `#`, the check of a copy finds damage. */
function cluster(ids: string, late = '') {
  const servers = new Servers()
  const { clock } = servers
  const { pass } = servers.cluster
  const codes: string[] = []
  const shares: string[] = []
  const flips = new Map<string, string>()
  const world = { skipped: 0, scanMs: 200, checkMs: 50, old: '' }
  const later = <T>(value: T, ms: number) =>
    delayed(
      () => value,
      // It waits before the effect, and after it.
      (run) => void clock.schedule(run, ms / 2),
    )
  const all = new Map(
    [...ids].map((id) => {
      const server = servers.add(id, {
        members: [...ids],
        snapshotTailBytes: 0,
        heartbeat: 250,
        electionTimeout: [1_000, 2_000],
        now: () => clock.now() + world.skipped,
        log: ({ code }) => void (code.startsWith('database') && codes.push(`${id} ${code}`)),
      })
      server.database = new SimulatedDatabase(true)
      return [id, server]
    }),
  )
  const listOf = (id: string) => all.get(id)!.list
  const machineOf = (id: string) => (whole: DurableStore) => ({
    fingerprint: undefined as never,
    build: 'any',
    changes: () => 0,
    apply: (entries: Parameters<DurableStore['apply']>[0]) =>
      whole.apply(
        entries.map((entry) => {
          const value = flips.get(id)
          return value ? { ...entry, command: { ...entry.command, value } } : entry
        }),
      ),
    ...(!world.old.includes(id) && {
      scan: (share: number) => {
        shares.push(`${id} ${share}`)
        return later(String(listOf(id)), world.scanMs)
      },
    }),
    snapshot: () => {
      const finding = listOf(id)?.includes('#') ? 'a page is lost' : undefined
      return {
        ...(whole.snapshot() as object),
        check: () => later(finding, world.checkMs),
      } as never
    },
  })
  const start = (id: string) => all.get(id)!.start(machineOf(id))
  const running = [...ids].filter((id) => !late.includes(id))
  running.forEach(start)
  pass(3_000)
  const roleOf = (id: string) => {
    let role
    all
      .get(id)!
      .node.role$.subscribe((it) => (role = it.role))
      .unsubscribe()
    return role
  }
  const leader = running.find((id) => roleOf(id) === 'leader')!
  const [follower = '', other = ''] = running.filter((id) => id !== leader)

  /** Writes a 1, which these servers store as `value`, and compacts all logs. */
  async function write(flipped: string, value = '9'): Promise<void> {
    for (const id of flipped) flips.set(id, value)
    await all.get(leader)!.append('1')
    pass(500)
    flips.clear()
    for (const id of running) await servers.settle(firstValueFrom(all.get(id)!.node.snapshot()))
  }

  /** Collects the answers to reads of each kind, at each moment of this time. */
  function readsDuring(id: string, ms: number): unknown[] {
    const seen = new Set()
    for (let passed = 0; passed < ms; passed += 100, pass(100)) {
      for (const consistency of ['stale', 'linearizable', { within: 60_000 }] as const) {
        const read$ = all.get(id)!.node.query('list', { consistency, timeout: 100 })
        read$.subscribe({ next: (value) => seen.add(value), error() {} })
      }
    }
    return [...seen]
  }
  const skip = (hours: number): void => {
    world.skipped += hours * HOUR
    pass(12_000)
  }
  const stop = servers.cluster.crash
  const parts = { servers, all, world, codes, shares, leader, follower, other }
  return { ...parts, start, stop, write, readsDuring, skip, pass, listOf }
}

describe('a new copy of a database', () => {
  it('serves no flipped value, and its source is repaired', async () => {
    const c = cluster('abcd', 'd')
    await c.write(c.leader)
    c.start('d')
    expect(c.readsDuring('d', 10_000)).toEqual(['1'])
    expect([...'abcd'].map(c.listOf).join('')).toBe('1111')
    expect(c.codes).toContain(`${c.leader} database-lost`)
    expect(c.codes.join()).not.toContain('databases-differ')
  })

  it('stays in doubt after a restart', async () => {
    const c = cluster('abcd', 'd')
    await c.write(c.leader)
    c.start('d')
    while (c.listOf('d') === undefined) c.pass(1)
    c.start('d')
    expect(c.readsDuring('d', 10_000)).toEqual(['1'])
  })

  it('is one witness with its source and another copy', async () => {
    const c = cluster('abcde', 'de')
    await c.write(c.leader)
    for (const id of 'de') c.start(id)
    expect(c.readsDuring('e', 15_000)).toEqual(['1'])
    expect([...'abcde'].map(c.listOf).join('')).toBe('11111')
  })

  it('waits for a scan that takes long, while commands continue', async () => {
    const c = cluster('abcd', 'd')
    await c.write('')
    c.world.scanMs = 20_000
    c.start('d')
    expect(c.readsDuring('d', 15_000)).toEqual([])
    await c.all.get(c.leader)!.append('2')
    expect(c.readsDuring('d', 8_000)).toEqual(['12'])
    expect(c.codes).toEqual([])
  })

  it.each([
    ['its only other witness differs', 'databases-differ', '9'],
    ['its only other witness is down', 'database-unconfirmed', '1'],
    ['a member cannot scan', 'database-unconfirmed', '1'],
  ])('serves with a notice if %s', async (reason, code, value) => {
    const c = cluster('abc', 'c')
    await c.write(value === '9' ? c.leader : '')
    if (reason.endsWith('scan')) {
      c.world.old = c.follower
      c.start(c.follower)
    }
    c.start('c')
    while (c.listOf('c') === undefined) c.pass(1)
    if (reason.endsWith('down')) c.stop(c.follower)
    expect(c.readsDuring('c', 8_000)).toEqual([value])
    expect(c.codes).toContain(`c ${code}`)
    expect(c.listOf(c.follower)).toBe('1')
    if (reason.endsWith('scan')) expect(c.shares).toEqual([])
  })
})

describe('damage that the check of a copy finds', () => {
  it('reaches no newcomer, however long the check takes', async () => {
    const c = cluster('abc', 'c')
    await c.write(c.leader, '#')
    c.world.checkMs = 8_000
    c.start('c')
    c.pass(7_000)
    expect(c.listOf('c')).toBeUndefined()
    expect(c.readsDuring('c', 20_000)).toEqual(['1'])
    expect(c.listOf(c.leader)).toBe('1')
  })

  it('leaves the cluster running if all servers have it', async () => {
    const c = cluster('abc', 'c')
    await c.write('ab', '#')
    c.start('c')
    expect(c.readsDuring('c', 20_000)).toEqual(['#'])
    expect(c.codes.join()).toContain('database-unsound')
    for (const id of 'ab') expect(c.readsDuring(id, 500)).toEqual(['#'])
  })
})

describe('the daily comparison', () => {
  it('repairs a server that stands alone', async () => {
    const c = cluster('abc')
    await c.write(c.follower)
    c.skip(23)
    expect(c.shares).toEqual([])
    c.skip(1)
    expect(c.shares.filter((it) => it.endsWith(' 0.1'))).toHaveLength(3)
    expect(c.readsDuring(c.follower, 3_000)).toEqual(['1'])
  })

  it('happens once, whatever restarts come between', async () => {
    const c = cluster('abc')
    await c.write('')
    for (let hours = 0; hours < 42; hours += 6) {
      for (const id of 'abc') c.start(id)
      c.pass(4_000)
      c.skip(6)
    }
    expect(c.shares.sort()).toEqual(['a 0.1', 'b 0.1', 'c 0.1'])
  })

  it('changes no server of two', async () => {
    const c = cluster('ab')
    await c.write('a')
    c.skip(24)
    expect([...'ab'].map(c.listOf)).toEqual(['9', '1'])
    expect(c.codes.sort()).toEqual(['a databases-differ', 'b databases-differ'])
  })
})

it.each([
  // Each server is its name, its value, and the source of its copy. The first one judges itself.
  ['a1 b1 c9', 'confirmed'],
  ['a9 b1 c1', 'outvoted'],
  ['a9 b1 c2', 'open'],
  ['n9a a9 b1 c1', 'outvoted'],
  ['n9a m9a a9 b1 c1', 'outvoted'],
  ['n9m m9a a9 b1 c1', 'outvoted'],
  ['n9a m9a b1', 'open'],
  ['b1 a9 n9a', 'open'],
  ['n1a a1 b1', 'confirmed'],
  ['a9 b9 c1 d1 e1', 'confirmed'],
])('the verdict on %s is: %s', (servers, expected) => {
  const hashes = servers
    .split(' ')
    .map(([id, value, source]) => [id!, { ticket: 1, index: 1, value: value!, source }] as const)
  const { isConfirmed, isOutvoted } = verdictOn(hashes[0]![1], new Map(hashes))
  expect(isConfirmed ? 'confirmed' : isOutvoted ? 'outvoted' : 'open').toBe(expected)
})
