import { initialConfiguration } from '../../../lib/protocol/members.ts'
import { Subject } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { noop } from '../../../lib/protocol/batch.ts'
import { CorruptLog, StorageError } from '../../../lib/protocol/errors.ts'
import type { DiskEvent, Save } from '../../../lib/protocol/storage.ts'
import { Prng } from '../../../extensions/testing/prng.ts'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { SimulatedDisk } from '../../../tools/simulator/disk/simulatedDisk.ts'

const SYNC = 10

/** A save of one entry. */
const save = (sequence: number, term = 1): Save => ({
  type: 'save',
  sequence,
  term,
  vote: 'a',
  batches: [noop(sequence, term)],
})

function opened() {
  const clock = new VirtualClock()
  const told: string[] = []
  const witness = {
    durable: () => told.push(`durable ${disk.image.lastIndex}`),
    wiped: () => told.push('wiped'),
    faultStruck: (fault: string) => told.push(fault),
  }
  const disk: SimulatedDisk = new SimulatedDisk(
    'a',
    clock,
    new Prng(1, 'disk'),
    witness,
    () => SYNC,
  )
  const open = () => {
    const saves$ = new Subject<Save>()
    const facts: DiskEvent[] = []
    const errors: unknown[] = []
    const handle = disk
      .open((run) => run())(saves$)
      .subscribe({ next: (fact) => facts.push(fact), error: (e: unknown) => errors.push(e) })
    clock.runUntil(clock.now() + SYNC)
    const saved = (): number[] =>
      facts.flatMap((fact) => (fact.type === 'saved' ? [fact.sequence] : []))
    return { saves: saves$, facts, errors, saved, handle }
  }
  const pass = (ms: number): void => clock.runUntil(clock.now() + ms)
  return { clock, disk, told, open, pass }
}

describe('the simulated disk', () => {
  it('the simulated disk loads first, and acknowledges durable saves, many with one sync', () => {
    const { open, pass, told, disk } = opened()
    const { saves, facts, saved } = open()
    expect(facts).toEqual([{ type: 'restored', term: 0, vote: undefined, batches: [] }])
    saves.next(save(1))
    pass(SYNC / 2)
    saves.next(save(2))
    saves.next(save(3))
    expect(saved()).toEqual([])
    pass(SYNC / 2)
    expect(saved()).toEqual([1])
    pass(SYNC)
    expect(saved()).toEqual([1, 2, 3])
    expect(told).toEqual(['durable 1', 'durable 2', 'durable 3'])
    expect(disk.image.termAt(2)).toBe(1)
    expect(disk.image.termAt(4)).toBe(undefined)
  })

  it.each([
    [1, 2],
    [0, 0],
    [0.5, 1],
  ])('a crash keeps the part %f of the unsynced data: %i entries', (keep, left) => {
    const { open, pass, disk } = opened()
    const { saves, saved } = open()
    saves.next(save(1))
    saves.next(save(2))
    disk.lose(keep)
    pass(100)
    expect(saved()).toEqual([])
    expect(open().facts[0]).toMatchObject({ batches: [1, 2].slice(0, left).map((i) => noop(i, 1)) })
  })

  it('a torn save has its ballot with the first of its batches', () => {
    const { open, disk } = opened()
    const { saves } = open()
    saves.next({ ...save(1, 7), batches: [noop(1, 6), noop(2, 7)] })
    disk.lose(0.7)
    expect(disk.image.read()).toEqual({
      type: 'restored',
      term: 7,
      vote: 'a',
      batches: [noop(1, 6)],
    })
  })

  it('a torn save may have its identity without its ballot', () => {
    const at = (keep: number) => {
      const { open, pass, disk } = opened()
      const { saves } = open()
      const initialMembers = initialConfiguration(['a'])
      const identity = { server: 'a', id: 'new', isConfirmed: false, initialMembers }
      saves.next({ ...save(1, 2), identity: { ...identity, id: 'old' } })
      pass(100)
      saves.next({ ...save(2, 3), identity })
      disk.lose(keep)
      const { term, batches, ...restored } = disk.image.read()
      return [restored.identity?.id, term, batches.length]
    }
    expect([0, 0.4, 0.7, 1].map(at)).toEqual([
      ['old', 2, 1],
      ['new', 2, 1],
      ['new', 3, 1],
      ['new', 3, 2],
    ])
  })

  it('a torn save with a reset ends before the reset, or between its batches (§7)', () => {
    const at = (keep: number) => {
      const { open, pass, disk } = opened()
      const { saves } = open()
      saves.next({ ...save(1, 2), batches: [noop(1, 1), noop(2, 2)] })
      pass(100)
      const mark = { index: 3, term: 3, members: initialConfiguration(['a']) }
      disk.image.store({ mark, bytes: new Uint8Array(), checksum: 0 })
      saves.next({ ...save(2, 3), reset: { index: 3, term: 3 }, batches: [noop(4, 3)] })
      disk.lose(keep)
      const { term, batches } = disk.image.read()
      return [term, ...batches.map(({ index }) => index)]
    }
    expect([0, 0.4, 0.7, 1].map(at)).toEqual([[2, 1, 2], [3, 1, 2], [3], [3, 4]])
  })

  it('a batch replaces the entries from its index on (§5.3)', () => {
    const { open, pass, disk } = opened()
    const { saves } = open()
    const bytes = new Uint8Array(12)
    saves.next({
      ...save(1),
      batches: [{ index: 1, term: 1, kind: 'command', count: 3, bytes }, noop(4, 1)],
    })
    saves.next({ ...save(2, 2), batches: [noop(3, 2)] })
    pass(100)
    expect([1, 2, 3, 4].map((i) => disk.image.termAt(i))).toEqual([1, 1, 2, undefined])
  })

  it('a simulated disk can be slow, or stall until it is released', () => {
    const { open, pass, disk } = opened()
    const { saves, saved } = open()
    disk.slow(50)
    saves.next(save(1))
    pass(59)
    expect(saved()).toEqual([])
    pass(1)
    expect(saved()).toEqual([1])
    disk.slow(0)
    disk.stall(true)
    saves.next(save(2))
    pass(10_000)
    expect(saved()).toEqual([1])
    disk.stall(false)
    pass(SYNC)
    expect(saved()).toEqual([1, 2])
  })

  it('a failed sync stops the node and acknowledges nothing [F12]', () => {
    const { open, pass, disk, told } = opened()
    const { saves, saved, errors } = open()
    disk.failNextSync(0)
    saves.next(save(1))
    pass(SYNC)
    saves.next(save(2))
    pass(SYNC)
    expect(saved()).toEqual([])
    expect(errors).toEqual([new StorageError('the sync failed')])
    expect(told).toEqual(['failFsync'])
    expect(open().facts[0]).toMatchObject({ batches: [] })
  })

  it('a full simulated disk refuses every write [F20]', () => {
    const { open, pass, disk, told } = opened()
    disk.fill(true)
    for (const sequence of [1, 1]) {
      const { saves, errors } = open()
      saves.next(save(sequence))
      expect(errors).toEqual([new StorageError('no space left on the disk')])
    }
    expect(told).toEqual(['fillDisk', 'fillDisk'])
    disk.fill(false)
    const { saves, saved } = open()
    saves.next(save(1))
    pass(SYNC)
    expect(saved()).toEqual([1])
  })

  it('a prepared fault strikes during the next sync', () => {
    const { open, pass, disk, clock } = opened()
    const { saves } = open()
    const at: number[] = []
    disk.duringSync(() => at.push(clock.now()))
    pass(100)
    expect(at).toEqual([])
    const begun = clock.now()
    saves.next(save(1))
    pass(100)
    expect(at).toHaveLength(1)
    expect(at[0]! - begun).toBeGreaterThan(0)
    expect(at[0]! - begun).toBeLessThan(SYNC)
  })

  it('a simulated disk is unreadable after a bit flip, and empty after a wipe', () => {
    const { open, pass, disk, told } = opened()
    const { saves } = open()
    saves.next(save(1))
    pass(SYNC)
    disk.lose(1)
    disk.wipe()
    expect(told).toEqual(['durable 1', 'wiped'])
    expect(open().facts[0]).toMatchObject({ term: 0, batches: [] })
    disk.lose(1)
    disk.flipBit()
    expect(open().errors).toEqual([expect.any(CorruptLog)])
  })
})
