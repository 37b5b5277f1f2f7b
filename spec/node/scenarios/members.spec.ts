import { catchError, of, VirtualTimeScheduler, type Observable } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { latency } from '../../../adapters/transport/memory.ts'
import type { ChangeRefused } from '../../../lib/protocol/errors.ts'
import type { MembershipChange } from '../../../lib/protocol/types.ts'
import type { ChangeProgress } from '../../../lib/types/node.ts'
import { propose } from '../../../operators/propose.ts'
import { cluster } from '../../../extensions/testing/cluster.ts'

/** A state machine that stores words and returns their number. */
const words = {
  initial: [] as readonly string[],
  apply: (all: readonly string[], word: string) => [[...all, word], all.length + 1] as const,
  query: (all: readonly string[], _: 'count') => all.length,
}

/** Starts the servers `ids` with a leader, and others that belong to no cluster. */
function start(ids: string, joining: string, snapshotEntries = 1_000) {
  const scheduler = new VirtualTimeScheduler()
  const servers = cluster({
    ids: [...ids],
    joining: [...joining],
    machine: words,
    electionTimeout: [40, 80],
    heartbeat: 10,
    link: () => latency(1, scheduler),
    snapshotEntries,
    snapshotTailBytes: 0,
    scheduler,
  })
  const running = servers.connect()
  const pass = (ms: number): void => {
    scheduler.maxFrames = scheduler.now() + ms
    scheduler.flush()
  }
  pass(300)
  const leader = (): string => latest(servers.leaders$).at(-1)!
  const votersOf = (id: string): string => latest(servers.node(id).members$).voters.join('')
  return { servers, running, pass, leader, votersOf }
}

type Started = ReturnType<typeof start>

function latest<T>(replayed$: Observable<T>): T {
  const values: T[] = []
  replayed$.subscribe((value) => values.push(value)).unsubscribe()
  return values.at(-1)!
}

/** Starts a membership change, and returns its progress until it is done or refused. */
function change(item: Started, id: string, plan: MembershipChange): readonly unknown[] {
  const seen: (ChangeProgress | ChangeRefused)[] = []
  item.servers
    .node(id)
    .change(plan)
    .pipe(catchError((error: unknown) => of(error as ChangeRefused)))
    .subscribe((progress) => seen.push(progress))
  item.pass(2_000)
  return seen
}

/** Writes words through the leader, one after the other, and returns the results. */
function write(item: Started, ...all: readonly string[]): number[] {
  const results: number[] = []
  of(...all)
    .pipe(propose(item.servers.node(item.leader())))
    .subscribe((count) => results.push(count))
  item.pass(300)
  return results
}

const countOf = (item: Started, id: string): number => {
  const counts: number[] = []
  item.servers
    .node(id)
    .query('count')
    .subscribe((count) => counts.push(count))
  item.pass(300)
  return counts[0]!
}

describe('a cluster whose members change', () => {
  it.each([
    ['the log', 1_000],
    ['a snapshot', 5],
  ])(
    'new members receive everything that was written before, from %s',
    (_what, snapshotEntries) => {
      const result = start('abc', 'de', snapshotEntries)
      write(result, ...Array.from({ length: 20 }, (_, i) => `w${i}`))
      const seen = change(result, result.leader(), { voters: ['d', 'e'] })
      expect(seen).toContainEqual({ type: 'joint' })
      expect(seen.at(-1)).toMatchObject({ type: 'done' })
      for (const id of 'abcde') expect(result.votersOf(id)).toBe('abcde')
      expect([countOf(result, 'd'), countOf(result, 'e')]).toEqual([20, 20])
      result.running.unsubscribe()
    },
  )

  it('members leave, the leader among them, and the others go on', () => {
    const result = start('abc', '')
    const leader = result.leader()
    const others = [...'abc'].filter((id) => id !== leader)
    expect(change(result, leader, { remove: [leader] }).at(-1)).toMatchObject({ type: 'done' })
    expect(others).toContain(result.leader())
    expect(result.votersOf(result.leader())).toBe(others.join(''))
    expect(write(result, 'x', 'y')).toEqual([1, 2])
    result.running.unsubscribe()
  })

  it('all members can be replaced one by one, and no write fails meanwhile', () => {
    const result = start('abc', 'def', 10)
    const results: number[] = []
    for (const [old, young] of ['ad', 'be', 'cf'].map((pair) => [...pair])) {
      results.push(...write(result, 'before'))
      const plan = { voters: [young!], remove: [old!] }
      expect(change(result, result.leader(), plan).at(-1)).toMatchObject({ type: 'done' })
      results.push(...write(result, 'after'))
    }
    expect(results).toEqual([1, 2, 3, 4, 5, 6])
    for (const id of 'def') expect(result.votersOf(id)).toBe('def')
    expect(countOf(result, 'd')).toBe(6)
    result.running.unsubscribe()
  })

  it('a follower refuses membership changes, and names the leader', () => {
    const result = start('abc', 'd')
    const follower = [...'abc'].find((id) => id !== result.leader())!
    expect(change(result, follower, { voters: ['d'] })).toMatchObject([
      { code: 'change-refused', reason: 'notLeader', leader: result.leader(), outcome: 'none' },
    ])
    result.running.unsubscribe()
  })
})

describe('a transfer of leadership', () => {
  it('another server leads, and proposals during the transfer fail with its name', () => {
    const result = start('abc', '')
    const from = result.leader()
    const to = [...'abc'].find((id) => id !== from)!
    const seen: string[] = []
    const refused: unknown[] = []
    result.servers
      .node(from)
      .transfer(to)
      .subscribe((id) => seen.push(id))
    result.servers
      .node(from)
      .propose('x')
      .subscribe({ error: (error: unknown) => refused.push(error) })
    result.pass(500)
    expect([seen, result.leader()]).toEqual([[to], to])
    expect(refused).toMatchObject([{ code: 'not-leader', leader: to, outcome: 'none' }])
    expect(write(result, 'y')).toEqual([1])
    result.running.unsubscribe()
  })
})
