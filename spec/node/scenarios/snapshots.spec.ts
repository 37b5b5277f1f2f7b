import { Subject, take, VirtualTimeScheduler } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { memory, memoryDisk, type MemoryDisk } from '../../../adapters/storage/memory.ts'
import { Overtaken, type Compacted } from '../../../lib/protocol/errors.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'
import { commitsFrom } from '../../../operators/commitsFrom.ts'
import type { Status } from '../../../lib/types/node.ts'
import type { Machine } from '../../../lib/types/machine.ts'
import type { ClusterOptions } from '../../../extensions/testing/index.ts'
import { cluster } from '../../../extensions/testing/cluster.ts'

type Words = readonly string[]
type WordMachine = Machine<Words, string, number, 'all', Words>

/** A snapshot of one piece. */
const plain: WordMachine = {
  initial: [],
  apply: (words, word) => [[...words, word], words.length + 1],
  query: (words) => words,
}

/** A snapshot with a piece for each word. */
const pieced: WordMachine = {
  ...plain,
  snapshot: (words) => words,
  restore: (words, word) => [...words, word as string],
}

type Options = Partial<ClusterOptions<Words, string, number, 'all', Words>>

/** Starts three servers with visible disks. The test moves the time. */
function three(options: Options = {}) {
  const scheduler = new VirtualTimeScheduler()
  const disks = new Map<NodeId, MemoryDisk>()
  const failures: unknown[] = []
  const servers = cluster<Words, string, number, 'all', Words>({
    ids: ['a', 'b', 'c'],
    machine: plain,
    snapshotEntries: 5,
    snapshotTailBytes: 0,
    electionTimeout: [60, 120],
    heartbeat: 20,
    random: (id) => () => ({ a: 0, b: 0.5, c: 0.9 })[id]!,
    storage: (id) => {
      const disk = memoryDisk()
      disks.set(id, disk)
      return memory(disk)
    },
    scheduler,
    ...options,
  })
  servers.failures$.subscribe(({ error }) => failures.push(error))
  const running = servers.connect()
  let now = 0
  const pass = (ms: number): void => {
    scheduler.maxFrames = now += ms
    scheduler.flush()
  }
  const write = (id: NodeId, ...words: readonly string[]): void => {
    for (const word of words) {
      servers.node(id).submit(word, { applied: () => undefined, failed: () => undefined })
      pass(5)
    }
  }
  const stateOf = (id: NodeId): Words | undefined => {
    let state: Words | undefined
    servers
      .node(id)
      .query('all', { consistency: 'stale' })
      .subscribe((words) => (state = words))
    return state
  }
  const statusOf = (id: NodeId): Status => {
    const seen: Status[] = []
    servers
      .node(id)
      .status$.pipe(take(1))
      .subscribe((status) => seen.push(status))
    return seen[0]!
  }
  return { servers, disks, failures, running, pass, write, stateOf, statusOf, scheduler }
}

const words = (from: number, to: number): readonly string[] =>
  Array.from({ length: to - from + 1 }, (_, i) => `w${from + i}`)

describe.each([
  ['of one piece', plain],
  ['of many pieces', pieced],
])('a state %s', (_, machine) => {
  it('reaches a server that was away while the others compacted their logs [F4][bug 47]', () => {
    const crash$ = new Subject<NodeId>()
    const restart$ = new Subject<NodeId>()
    const { servers, pass, write, stateOf, statusOf, failures, disks, running } = three({
      machine,
      crash$,
      restart$,
    })
    pass(300)
    write('a', ...words(1, 3))
    crash$.next('c')
    write('a', ...words(4, 30))
    expect(statusOf('a').snapshotIndex).toBeGreaterThan(20)
    const jumps: number[] = []
    servers.watch('c', (node) => node.restored$).subscribe((index) => jumps.push(index))
    restart$.next('c')
    pass(500)
    expect(failures).toEqual([])
    expect(stateOf('c')).toEqual(words(1, 30))
    expect(statusOf('c')).toMatchObject({ snapshotIndex: statusOf('a').snapshotIndex })
    expect(jumps.at(-1)).toBe(statusOf('a').snapshotIndex)
    expect(disks.get('c')!.snapshot?.mark.index).toBe(statusOf('c').snapshotIndex)
    write('a', ...words(31, 33))
    expect(stateOf('c')).toEqual(words(1, 33))
    running.unsubscribe()
  })

  it('survives a restart of all servers [bug 62]', () => {
    const crash$ = new Subject<NodeId>()
    const restart$ = new Subject<NodeId>()
    const { pass, write, stateOf, statusOf, failures, disks, running } = three({
      machine,
      crash$,
      restart$,
    })
    pass(300)
    write('a', ...words(1, 23))
    for (const id of ['a', 'b', 'c']) crash$.next(id)
    for (const disk of disks.values()) {
      const { snapshot, batches } = disk.read()
      expect(snapshot!.index).toBeGreaterThan(15)
      expect(batches[0]?.index ?? snapshot!.index + 1).toBe(snapshot!.index + 1)
    }
    for (const id of ['a', 'b', 'c']) restart$.next(id)
    pass(500)
    write('a', ...words(24, 26))
    expect(failures).toEqual([])
    for (const id of ['a', 'b', 'c']) {
      expect(stateOf(id)).toEqual(words(1, 26))
      expect(statusOf(id).snapshotIndex).toBeGreaterThan(15)
    }
    running.unsubscribe()
  })
})

describe('a follower that is slightly behind', () => {
  it('receives entries instead of a snapshot if the leader keeps a tail of its log', () => {
    const crash$ = new Subject<NodeId>()
    const restart$ = new Subject<NodeId>()
    const { servers, pass, write, stateOf, statusOf, running } = three({
      crash$,
      restart$,
      snapshotTailBytes: 100_000,
    })
    pass(300)
    write('a', 'w1')
    crash$.next('c')
    write('a', ...words(2, 30))
    const jumps: number[] = []
    servers.watch('c', (node) => node.restored$).subscribe((index) => jumps.push(index))
    restart$.next('c')
    pass(500)
    expect(stateOf('c')).toEqual(words(1, 30))
    expect(jumps).toEqual([])
    expect(statusOf('a').snapshotIndex).toBeGreaterThan(20)
    running.unsubscribe()
  })
})

describe('a subscriber to commits', () => {
  it('gets Compacted with the first index if it starts before the log', () => {
    const { servers, pass, write, running } = three()
    pass(300)
    write('a', ...words(1, 12))
    const results: unknown[] = []
    commitsFrom(servers.node('a'), 1).subscribe({ error: (error: unknown) => results.push(error) })
    expect(results).toMatchObject([{ code: 'compacted', index: 1 }])
    const { firstIndex } = results[0] as Compacted
    const from: string[] = []
    commitsFrom(servers.node('a'), firstIndex).subscribe(({ command }) => from.push(command))
    write('a', 'more')
    expect(from.at(-1)).toBe('more')
    expect(words(1, 12)).toEqual(expect.arrayContaining(from.slice(0, -1)))
    running.unsubscribe()
  })

  it('gets Compacted instead of a gap if a snapshot skips some commits', () => {
    const cuts$ = new Subject<readonly (readonly [NodeId, NodeId])[]>()
    const { servers, pass, write, running } = three({ cuts$ })
    pass(300)
    write('a', ...words(1, 3))
    const seen: string[] = []
    const errors: unknown[] = []
    commitsFrom(servers.node('c'), 1).subscribe({
      next: ({ command }) => seen.push(command),
      error: (error: unknown) => errors.push(error),
    })
    const early: unknown[] = []
    commitsFrom(servers.node('c'), 1000).subscribe({
      error: (error: unknown) => early.push(error),
    })
    const live: string[] = []
    servers.node('c').commits$.subscribe(({ command }) => live.push(command))
    cuts$.next([
      ['a', 'c'],
      ['b', 'c'],
      ['c', 'a'],
      ['c', 'b'],
    ])
    write('a', ...words(4, 30))
    cuts$.next([])
    pass(500)
    write('a', 'w31')
    expect(seen).toEqual(words(1, 3))
    expect(errors).toMatchObject([{ code: 'compacted' }])
    expect(early).toEqual([])
    expect(live.at(-1)).toBe('w31')
    expect(live).not.toContain('w10')
    running.unsubscribe()
  })
})

describe('a deposed leader that receives a snapshot', () => {
  it('ends all of its proposals with an unknown outcome [bug 50]', () => {
    const cuts$ = new Subject<readonly (readonly [NodeId, NodeId])[]>()
    const { servers, pass, write, stateOf, running } = three({ cuts$, checkQuorum: false })
    pass(300)
    write('a', ...words(1, 3))
    cuts$.next([
      ['a', 'b'],
      ['a', 'c'],
      ['b', 'a'],
      ['c', 'a'],
    ])
    const results: unknown[] = []
    for (const word of ['x', 'y']) {
      servers.node('a').submit(word, {
        applied: (result) => results.push(result),
        failed: (error) => results.push(error),
      })
    }
    pass(500)
    expect(results).toEqual([])
    write('b', ...words(4, 30))
    cuts$.next([])
    pass(500)
    expect(stateOf('a')).toEqual(words(1, 30))
    expect(results).toHaveLength(2)
    expect(results[0]).toBeInstanceOf(Overtaken)
    expect(results).toMatchObject([{ outcome: 'unknown' }, { outcome: 'unknown' }])
    running.unsubscribe()
  })
})

describe('node.snapshot()', () => {
  const never = { snapshotEntries: 1_000_000 }

  it('takes a snapshot when it is subscribed to, and emits the covered index when it is durable', () => {
    const { servers, pass, write, statusOf, disks, running } = three(never)
    pass(300)
    write('a', ...words(1, 3))
    expect(statusOf('a').snapshotIndex).toBe(0)
    const results: unknown[] = []
    const complete = (): void => void results.push('complete')
    const snapshot$ = servers.node('a').snapshot()
    pass(10)
    expect(disks.get('a')!.snapshot).toBeUndefined()
    snapshot$.subscribe({ next: (index) => results.push(index), complete })
    pass(10)
    expect(results).toEqual([statusOf('a').appliedIndex, 'complete'])
    expect(statusOf('a').snapshotIndex).toBe(results[0])
    expect(disks.get('a')!.snapshot?.mark.index).toBe(results[0])
    running.unsubscribe()
  })

  it('works on any server, for several subscribers at once, and again after new commands', () => {
    const { servers, pass, write, running } = three(never)
    pass(300)
    write('a', ...words(1, 3))
    pass(50)
    const results: number[] = []
    const snapshot$ = servers.node('c').snapshot()
    snapshot$.subscribe((index) => results.push(index))
    snapshot$.subscribe((index) => results.push(index))
    pass(10)
    snapshot$.subscribe((index) => results.push(index))
    pass(10)
    expect(new Set(results).size).toBe(1)
    write('a', 'more')
    pass(50)
    snapshot$.subscribe((index) => results.push(index))
    pass(10)
    expect(results).toEqual([results[0], results[0], results[0], results[0]! + 1])
    running.unsubscribe()
  })

  it('errors with Stopped if the node is not running, or stops before the snapshot is durable', () => {
    const { servers, pass, running } = three(never)
    pass(300)
    const { node } = servers
    running.unsubscribe()
    const results: unknown[] = []
    node('a')
      .snapshot()
      .subscribe({ error: (error: unknown) => results.push(error) })
    expect(results).toMatchObject([{ code: 'stopped' }])
  })

  it('completes at once if no command was applied', () => {
    const { servers, pass, running } = three(never)
    const results: number[] = []
    servers
      .node('a')
      .snapshot()
      .subscribe((index) => results.push(index))
    pass(10)
    expect(results).toEqual([0])
    running.unsubscribe()
  })
})

describe('a machine with an asynchronous snapshot', () => {
  it('keeps applying commands while the snapshot is taken', async () => {
    const waiting: (() => void)[] = []
    const machine: WordMachine = {
      ...pieced,
      async *snapshot(all) {
        for (const word of all) {
          await new Promise<void>((resolve) => waiting.push(resolve))
          yield word
        }
      },
    }
    const { servers, pass, write, stateOf, disks, running } = three({
      machine,
      snapshotEntries: 1_000_000,
    })
    pass(300)
    write('a', ...words(1, 3))
    const results: number[] = []
    servers
      .node('a')
      .snapshot()
      .subscribe((index) => results.push(index))
    write('a', ...words(4, 6))
    expect(stateOf('a')).toEqual(words(1, 6))
    expect(results).toEqual([])
    for (let i = 0; i < 50 && results.length === 0; i++) {
      waiting.splice(0).forEach((go) => go())
      await Promise.resolve()
      pass(5)
    }
    const { mark } = disks.get('a')!.snapshot!
    expect(results).toEqual([mark.index])
    expect(stateOf('a')).toEqual(words(1, 6))
    expect(
      servers
        .node('a')
        .history(mark.index + 1)
        .map(({ command }) => command),
    ).toEqual(words(4, 6))
    running.unsubscribe()
  })
})
