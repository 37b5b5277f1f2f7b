import { filter, pipe } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { memory } from '../../adapters/storage/memory.ts'
import type { DiskEvent } from '../../lib/protocol/storage.ts'
import { leaderChanges } from '../../operators/leaderChanges.ts'
import { VirtualCluster } from '../support/virtualCluster.ts'

const machine = { initial: 0, apply: (n: number, by: number) => [n + by, n + by] as const }
const members = ['a', 'b', 'c']

/** Starts three servers. The election timeout of a is the shortest, and that of c the longest. */
function three() {
  const cluster = new VirtualCluster<number, number, number>()
  const seen: Record<string, string[]> = { a: [], b: [], c: [] }
  const disk = { isStalled: false }
  const isAnswered = ({ type }: DiskEvent) => type !== 'saved' || !disk.isStalled
  members.forEach((id, i) => {
    const storage = id === 'a' ? pipe(memory(), filter(isAnswered)) : memory()
    cluster.add(id, { machine, members, storage, random: () => i * 0.45 })
    leaderChanges(cluster.node(id)).subscribe(({ former, cause, leader }) =>
      seen[id]!.push(`${former?.id ?? '-'} ${cause} ${leader?.id ?? '-'}`),
    )
  })
  members.forEach(cluster.start)
  onTestFinished(cluster.stop)
  cluster.pass(1_000)
  for (const id of members) expect(seen[id]!.splice(0)).toEqual(['- start a'])
  return { cluster, seen, disk }
}

const twice = (cause: string, next: string) => [`a ${cause} -`, `a ${cause} ${next}`]

it('a leader that is cut off loses its quorum, and the others time out or join the election', () => {
  const { cluster, seen } = three()
  cluster.partition([['a'], ['b', 'c']])
  cluster.pass(2_000)
  cluster.partition(undefined)
  cluster.pass(1_000)
  expect(seen).toEqual({
    a: twice('noQuorum', 'b'),
    b: twice('timeout', 'b'),
    c: twice('election', 'b'),
  })
})

it('all voters name a transfer as the cause', () => {
  const { cluster, seen } = three()
  cluster.node('a').transfer('c').subscribe()
  cluster.pass(1_000)
  for (const id of members) expect(seen[id]).toEqual(twice('transfer', 'c'))
})

it('a leader names its own removal', () => {
  const { cluster, seen } = three()
  cluster
    .node('a')
    .change({ remove: ['a'] })
    .subscribe()
  cluster.pass(1_000)
  expect([seen['a']![0], seen['b']![0]]).toEqual(['a removed -', 'a transfer -'])
})

it('a leader names its stalled disk', () => {
  const { cluster, seen, disk } = three()
  disk.isStalled = true
  cluster.node('a').submit(1, { applied: () => undefined, failed: () => undefined })
  cluster.pass(5_000)
  expect(seen['a']![0]).toBe('a diskStall -')
})

it('a late subscriber gets only later changes, with the leader of that time, and the end', () => {
  const { cluster } = three()
  const events: unknown[] = []
  const complete = () => events.push('complete')
  leaderChanges(cluster.node('b')).subscribe({ next: (it) => events.push(it), complete })
  cluster.pass(500)
  cluster.crash('a')
  cluster.pass(2_000)
  cluster.crash('b')
  const lost = { former: { id: 'a', term: 1 }, cause: 'timeout' }
  expect(events).toEqual([
    { ...lost, leader: undefined },
    { ...lost, leader: { id: 'b', term: 2 } },
    'complete',
  ])
})
