import {
  concat,
  endWith,
  ignoreElements,
  interval,
  mergeMap,
  of,
  throwError,
  timer,
  type Observable,
} from 'rxjs'
import { Stopped, type RaftNode } from 'rxraft'
import { propose, query, whileLeader } from 'rxraft/operators'
import { expectStream, cluster } from 'rxraft/testing'
import { describe, expect, it } from 'vitest'
import { Fleet } from '../../tools/sim/replicas/fleet.ts'
import { account, bank, collect } from '../node/streams/support.ts'
import { marbles } from './support.ts'

type Node = RaftNode<number, number, 'digits', unknown, number>
type Work = () => Observable<unknown>

const FORMS = {
  'the node': (node: Node, work: Work) => whileLeader(node, work),
  role$: (node: Node, work: Work) => node.role$.pipe(whileLeader(work)),
}

const CALLS: Record<string, (node: Node) => Observable<unknown>> = {
  propose: (node) => of(1).pipe(propose(node)),
  'propose with forward': (node) => of(1).pipe(propose(node, { forward: true })),
  'node.propose': (node) => node.propose(1),
  query: (node) => query(node)(['digits']),
}

const STOPS: Record<string, (node: Node) => unknown> = {
  'a stop': (node) => node.stop(),
  'a stop with a task': (node) => (node.onStop(() => timer(7)), node.stop()),
  'an unsubscribe': (node) => node.connect().unsubscribe(),
}

describe.each(Object.entries(FORMS))('whileLeader on %s', (_, form) => {
  describe.each(Object.entries(STOPS))('completes after %s', (_, stop) => {
    it.each(Object.entries(CALLS))('while it calls %s', (_, call) => {
      const endings: unknown[] = []
      marbles(() => {
        const servers = cluster(3, { machine: account })
        const a = servers.node('a')
        form(a, () => interval(1).pipe(mergeMap(() => call(a)))).subscribe({
          error: (error: unknown) => endings.push(error),
          complete: () => endings.push('complete'),
        })
        timer(18).subscribe(() => stop(a))
        servers.connect(timer(40))
      })
      expect(endings).toEqual(['complete'])
    })
  })

  it.each([true, false])('completes when a replica leaves (ordered: %s)', async (ordered) => {
    const fleet = new Fleet(1)
    const pass = (ms: number): void => fleet.clock.runUntil(fleet.clock.now() + ms)
    fleet.add(3)
    pass(10_000)
    const node = fleet.leader!.node!
    const work = () => interval(1, fleet.clock).pipe(propose(node, { ordered }))
    const endings = collect(form(node as never, work).pipe(ignoreElements(), endWith('complete')))
    pass(20)
    void node.leave()
    while (endings.length === 0) await Promise.resolve(pass(100))
    expect(endings).toEqual(['complete'])
  })

  it('errors with the Stopped of another node', () => {
    const error = new Stopped('none')
    expect(collect(form(bank({ ids: ['a'] }).a, () => throwError(() => error)))).toEqual([error])
  })
})

it("the leader's work goes on while a stop waits for a task, and then moves to the next leader", () => {
  marbles(() => {
    const servers = cluster(3, {
      machine: { initial: 0, apply: (_: number, __: number) => [0, 'x'] as const },
    })
    const [a, b] = [servers.node('a'), servers.node('b')]
    const work = (node: typeof a) => whileLeader(node, () => interval(4).pipe(propose(node)))
    a.onStop(() => timer(7))
    timer(20).subscribe(() => void a.stop())
    expectStream(work(a)).toBe('18ms x---x---x----|')
    expectStream(work(b)).toBe('38ms x---x--|')
    servers.connect(timer(45))
  })
})

it('an error that waits for earlier results is the cause of the Stopped that replaces it', () => {
  const { a, servers, clock, pass } = bank()
  const cause = new Error('a broken file')
  servers.partition([['a'], ['b', 'c']])
  const command$ = concat(
    of(1, 2),
    timer(5, clock).pipe(ignoreElements()),
    throwError(() => cause),
  )
  const seen = collect(command$.pipe(propose(a)))
  pass(10)
  void a.stop({ timeout: 20 })
  pass(50)
  expect(seen).toMatchObject([{ code: 'stopped', outcome: 'unknown', unconfirmed: 2, cause }])
})
