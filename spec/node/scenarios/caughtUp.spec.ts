import { firstValueFrom, Subject } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { describe, expect, it } from 'vitest'
import { NotCaughtUp } from '../../../lib/protocol/additions/health/readiness.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'
import type { Consistency } from '../../../lib/types/node.ts'
import { journal, three as cluster, write } from './support.ts'
import { raft } from '../../support/standIn.ts'
import { memory } from 'rxraft/storage/memory'

/** Starts three servers with `x` and `y`, and restarts all of them at once. */
function afterPowerLoss() {
  const scheduler = new TestScheduler(() => undefined)
  const crash$ = new Subject<NodeId>()
  const restart$ = new Subject<NodeId>()
  const word$ = new Subject<string>()
  const servers = cluster(scheduler, { crash$, restart$ })
  write(servers, 'a', word$)
  servers.connect()
  let now = 0
  const pass = (ms: number): void => {
    scheduler.maxFrames = now += ms
    scheduler.flush()
  }
  pass(20)
  word$.next('x')
  word$.next('y')
  pass(20)
  for (const id of ['a', 'b', 'c']) crash$.next(id)
  /** Sends a query, and returns the result if it comes within 10 ms. */
  const ask = (id: NodeId, consistency: Consistency) => {
    const results: unknown[] = []
    const query$ = servers.node(id).query('all', { consistency, timeout: 10 })
    query$.subscribe({
      next: (text) => results.push(text),
      error: (item: unknown) => results.push(item),
    })
    return results
  }
  return { restart: (id: NodeId) => restart$.next(id), pass, ask }
}

describe.each<Consistency>(['stale', { atLeast: 0 }])(
  'a restarted server with a query of consistency %j',
  (as) => {
    it('refuses the query while there is no leader', () => {
      const { restart, pass, ask } = afterPowerLoss()
      restart('b')
      pass(50)
      const results = ask('b', as)
      pass(20)
      expect(results).toEqual([new NotCaughtUp(0, 3, undefined)])
      expect(results[0]).toMatchObject({ retryable: true, outcome: 'none' })
    })

    it('answers with all earlier writes as soon as it has them again', () => {
      const { restart, pass, ask } = afterPowerLoss()
      restart('b')
      restart('c')
      const waiting = ask('c', as)
      pass(9)
      expect(waiting).toEqual([])
      pass(40)
      expect(ask('b', as)).toEqual(['xy'])
      expect(ask('c', as)).toEqual(['xy'])
    })
  },
)

it('a new cluster of one server answers a stale query with its empty state', async () => {
  const node = raft({ id: 'a', machine: journal, storage: memory() })
  const running = node.connect()
  expect(await firstValueFrom(node.query('all', { consistency: 'stale' }))).toBe('')
  running.unsubscribe()
})
