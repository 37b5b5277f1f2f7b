import { Subject } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { noop } from '../../../lib/protocol/batch.ts'
import { CorruptLog, InvariantError, StorageError } from '../../../lib/protocol/errors.ts'
import type { DiskEvent, DiskRequest, WriteChunk } from '../../../lib/protocol/storage.ts'
import { Prng } from '../../../extensions/testing/prng.ts'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { SimulatedDisk } from '../../../tools/simulator/disk/simulatedDisk.ts'
import { initialConfiguration } from '../../../lib/protocol/members.ts'

const SYNC = 10

const markOf = (index: number) => ({ index, term: 1, members: initialConfiguration(['a']) })

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)

/** Chunks of a snapshot, in order. */
const chunks = (index: number, texts: readonly string[], checksum?: number): WriteChunk[] =>
  texts.map((text, i) => {
    const offset = texts.slice(0, i).join('').length
    const isLast = i === texts.length - 1
    const sum = isLast ? checksum : undefined
    return {
      type: 'writeChunk',
      mark: markOf(index),
      offset,
      bytes: bytesOf(text),
      isLast,
      checksum: sum,
    }
  })

const read = (index: number, offset = 0): DiskRequest => ({
  type: 'readChunk',
  index,
  offset,
  reader: 'b',
})

function opened(pieceBytes = 4) {
  const clock = new VirtualClock()
  const faultStruck: string[] = []
  const witness = {
    durable: () => undefined,
    wiped: () => undefined,
    faultStruck: (fault: string) => faultStruck.push(fault),
  }
  const chance = new Prng(1, 'disk')
  const disk = new SimulatedDisk('a', clock, chance, witness, () => SYNC, pieceBytes)
  const pass = (ms: number): void => clock.runUntil(clock.now() + ms)
  const open = () => {
    const requests$ = new Subject<DiskRequest>()
    const facts: DiskEvent[] = []
    const errors: unknown[] = []
    disk
      .open((run) => run())(requests$)
      .subscribe({ next: (fact) => facts.push(fact), error: (e: unknown) => errors.push(e) })
    pass(SYNC)
    const ask = (...asked: readonly DiskRequest[]): DiskEvent[] => {
      facts.length = 0
      for (const request of asked) requests$.next(request)
      pass(SYNC * asked.length)
      return [...facts]
    }
    return { requests: requests$, facts, errors, ask }
  }
  const restored = () => {
    const { snapshot, batches } = disk.image.read()
    return [snapshot?.index ?? 0, ...batches.map(({ index }) => index)]
  }
  return { clock, disk, faultStruck, pass, open, restored }
}

describe('snapshots on the simulated disk', () => {
  it('snapshots are written chunk by chunk while saves continue', () => {
    const { open, pass, restored } = opened()
    const { requests, facts } = open()
    const [first, last] = chunks(5, ['abc', 'de'])
    requests.next(first!)
    requests.next(last!)
    requests.next({ type: 'save', sequence: 1, term: 1, vote: 'a', batches: [noop(1, 1)] })
    pass(SYNC)
    expect(facts.slice(1)).toEqual([
      { type: 'chunkWritten', index: 5, end: 3, isLast: false },
      { type: 'saved', sequence: 1, term: 1 },
    ])
    expect(restored()).toEqual([0, 1])
    pass(SYNC)
    expect(facts.at(-1)).toEqual({ type: 'chunkWritten', index: 5, end: 5, isLast: true })
    expect(restored()).toEqual([5, 1])
  })

  it('snapshots are read chunk by chunk, with the checksum at the end, and only the requested one', () => {
    const { open } = opened()
    const { ask } = open()
    ask(...chunks(5, ['abc', 'def']))
    const about = { type: 'chunkRead', reader: 'b', index: 5 }
    expect(ask(read(5), read(5, 4))).toEqual([
      { ...about, offset: 0, bytes: bytesOf('abcd'), isLast: false, checksum: undefined },
      {
        ...about,
        offset: 4,
        bytes: bytesOf('ef'),
        isLast: true,
        checksum: expect.any(Number) as number,
      },
    ])
    expect(ask(read(4))).toMatchObject([{ index: 4, bytes: undefined }])
  })

  it('a snapshot with a wrong checksum is refused, and the previous one stays', () => {
    const { open, restored, disk, faultStruck } = opened()
    const { ask } = open()
    ask(...chunks(5, ['abcdef']))
    const [fact] = ask(read(5, 4))
    const { checksum } = fact as Extract<DiskEvent, { type: 'chunkRead' }>
    expect(ask(...chunks(6, ['abcdex'], checksum))).toEqual([{ type: 'chunkRefused', index: 6 }])
    disk.corruptNextChunk()
    expect(ask(...chunks(6, ['abcdef'], checksum))).toEqual([{ type: 'chunkRefused', index: 6 }])
    expect(faultStruck).toEqual(['garbleChunk'])
    expect(restored()).toEqual([5])
    expect(ask(...chunks(6, ['abcdef'], checksum))).toMatchObject([{ isLast: true }])
    expect(restored()).toEqual([6])
    expect(disk.snapshots).toEqual({ taken: 1, installed: 1 })
  })

  it.each([
    ['lost while a chunk is being written', 1, 1, 0],
    ['lost with the last chunk', 2, 0, 0],
    ['kept with the last chunk, though not acknowledged', 2, 1, 5],
  ])('snapshots are %s when the power fails', (_, written, keep, index) => {
    const { open, disk, restored, pass } = opened()
    const { requests } = open()
    const [first, last] = chunks(5, ['abc', 'de'])
    requests.next(first!)
    if (written === 2) pass(SYNC)
    if (written === 2) requests.next(last!)
    pass(SYNC / 2)
    disk.lose(keep)
    pass(100)
    expect(restored()).toEqual([index])
    const { errors, ask } = open()
    expect(() => ask(last!)).toThrow(InvariantError)
    expect(errors).toEqual([])
  })

  it('snapshots are delayed no longer than saves, and may stall with them', () => {
    const { open, disk, pass } = opened()
    const { requests, facts } = open()
    const [piece] = chunks(5, ['abc'])
    disk.slow(500)
    requests.next(piece!)
    pass(SYNC)
    expect(facts).toHaveLength(1)
    pass(500)
    expect(facts).toHaveLength(2)
    disk.slow(0)
    const stood = Array.from({ length: 20 }, () => {
      disk.stall(true)
      const before = facts.length
      requests.next(read(5))
      pass(1000)
      const isHeldUp = facts.length === before
      disk.stall(false)
      pass(SYNC)
      expect(facts).toHaveLength(before + 1)
      return isHeldUp
    })
    // Only the saves are certain to stall.
    expect(new Set(stood)).toEqual(new Set([true, false]))
  })

  it('a full disk refuses a snapshot without stopping the node [F20]', () => {
    const { open, disk, faultStruck, restored } = opened()
    const { ask, errors } = open()
    disk.fill(true)
    expect(ask(...chunks(5, ['abc']))).toEqual([{ type: 'chunkRefused', index: 5 }])
    expect([faultStruck, errors, restored()]).toEqual([['fillDisk'], [], [0]])
    disk.fill(false)
    expect(ask(...chunks(5, ['abc']))).toMatchObject([{ type: 'chunkWritten' }])
  })

  it('a failed sync of a snapshot stops the node [F12]', () => {
    const { open, disk, restored } = opened()
    const { ask, errors } = open()
    disk.failNextSync(1)
    expect(ask(...chunks(5, ['abc', 'de']))).toMatchObject([{ isLast: false }])
    expect(errors).toEqual([new StorageError('the sync failed')])
    expect(restored()).toEqual([0])
  })

  it('an unreadable snapshot stops the node, and keeps it down until there is a newer one [F18]', () => {
    const { open, disk } = opened()
    expect(disk.flipSnapshot()).toBe(false)
    const { ask, errors } = open()
    ask(...chunks(5, ['abc']))
    expect(disk.flipSnapshot()).toBe(true)
    expect(ask(read(5))).toEqual([])
    expect(errors).toEqual([expect.any(CorruptLog)])
    expect(open().errors).toEqual([expect.any(CorruptLog)])
  })

  it('a newer snapshot replaces an unreadable one', () => {
    const { open, disk } = opened()
    const { ask } = open()
    ask(...chunks(5, ['abc']))
    disk.flipSnapshot()
    ask(...chunks(6, ['abc']))
    expect(disk.isCorrupt).toBe(false)
    expect(ask(read(6))).toMatchObject([{ isLast: true }])
  })

  it('a prepared fault strikes while a chunk is written or read', () => {
    const { open, disk, clock } = opened()
    const { ask } = open()
    const at: number[] = []
    const note = (): void => void at.push(clock.now())
    disk.duringChunk(note, false)
    const begun = clock.now()
    ask(...chunks(5, ['abc', 'de']))
    expect(at).toHaveLength(1)
    expect(at[0]! - begun).toBeLessThan(SYNC)
    disk.duringChunk(note, true)
    ask(...chunks(6, ['abc', 'de']), read(6))
    expect(at).toHaveLength(1)
    ask(...chunks(7, ['abc', 'de'], 1))
    expect(at).toHaveLength(2)
  })

  it('an older snapshot never replaces a newer one, and chunks have to follow each other', () => {
    const { open } = opened()
    const { ask } = open()
    ask(...chunks(5, ['abc']))
    expect(() => ask(...chunks(4, ['abc']))).toThrow('snapshot 4 is older than the saved snapshot')
    expect(() => ask(chunks(6, ['abc', 'd', 'e'])[2]!)).toThrow(InvariantError)
  })
})

describe('a log after a snapshot', () => {
  const save = (sequence: number, first: number, last = first) => ({
    ...({ type: 'save', sequence, term: 1, vote: 'a' } as const),
    batches: Array.from({ length: last - first + 1 }, (_, i) => noop(first + i, 1)),
  })

  it('the log is compacted at once or later, and only where a snapshot covers it', () => {
    const { open, disk, restored } = opened()
    const { ask } = open()
    ask(save(1, 1, 6), ...chunks(4, ['abc']))
    expect(() => disk.image.compact(6)).toThrow('does not cover entry 5')
    for (let i = 0; i < 20; i++) ask({ type: 'forget', before: 3 })
    expect(restored()).toEqual([4, 3, 4, 5, 6])
    expect([2, 3, 6, 7].map((i) => disk.image.termAt(i))).toEqual([1, 1, 1, undefined])
    expect(disk.image.termAt(1)).toBe(undefined)
  })

  it('a snapshot replaces a log without its last entry, even before the disk is told to (§7)', () => {
    const { open, disk, restored } = opened()
    const { ask } = open()
    ask(save(1, 1, 6))
    disk.image.store({ mark: { ...markOf(4), term: 2 }, bytes: bytesOf(''), checksum: 0 })
    expect(disk.image.lastIndex).toBe(4)
    expect([3, 4, 5].map((i) => disk.image.termAt(i))).toEqual([undefined, 2, undefined])
    ask({ ...save(2, 5), term: 2, reset: { index: 4, term: 2 } })
    expect(restored()).toEqual([4, 5])
    expect(disk.image.lastIndex).toBe(5)
  })

  it.each([
    ['begins', { ...save(1, 6), reset: { index: 5, term: 1 } }],
    ['goes on', save(1, 3)],
  ])('the log never %s without a snapshot that covers it', (_, wrong) => {
    const { open } = opened()
    expect(() => open().ask(wrong)).toThrow(InvariantError)
  })
})
