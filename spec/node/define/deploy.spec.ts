import { catchError, map, mergeMap, of } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import type { RaftError } from 'rxraft'
import { propose } from 'rxraft/operators'
import { expectStream } from 'rxraft/testing'
import { expect, it } from 'vitest'
import { bank, firstBank } from './bank.ts'
import { cluster } from '../../../extensions/testing/cluster.ts'

const scheduler = () => new TestScheduler((actual, expected) => expect(actual).toEqual(expected))
const traitsOf = ({ code, outcome, retryable }: RaftError) => [code, outcome, retryable]

it('in a rolling deploy, all servers refuse a newer command until the last one has the code', () => {
  const outcomes: string[] = []
  const starts: string[] = []
  scheduler().run(({ hot }) => {
    const crash$ = hot('  20ms c--- 40ms b--- 40ms ---- 40ms a---')
    const restart$ = hot('20ms --c- 40ms --b- 40ms ---- 40ms --a-')
    const refund$ = hot(' 20ms ---- 40ms ---- 40ms abc- 40ms ---- 200ms abc')
    const servers = cluster(3, {
      machine: (id, restarts) => (starts.push(`${id}${restarts}`), restarts ? bank : firstBank),
      autoUpgrade: true,
      crash$,
      restart$,
    })
    const refundAt = (id: string) =>
      of({ type: 'refund', to: 'ada', euros: '1' } as const).pipe(
        propose(servers.node(id), { forward: true }),
        catchError((error: unknown) => of(traitsOf(error as RaftError))),
      )
    refund$.pipe(mergeMap(refundAt)).subscribe((it) => outcomes.push(String(it)))
    expectStream(servers.failures$).toBe('')
    servers.connect(hot('500ms |'))
  })
  expect(starts).toEqual(['a0', 'b0', 'c0', 'c1', 'b1', 'a1'])
  expect(outcomes).toEqual([
    ...Array<string>(3).fill('command-failed,none,false'),
    '100',
    '100',
    '100',
  ])
})

it.each(['a', 'b', 'c'])(
  'propose(node) with `forward` on %s keeps its order over a transfer from a to b',
  (id) => {
    const texts: string[] = []
    scheduler().run(({ hot }) => {
      const word$ = hot('    15ms abcdefghijklmnopqrstuvwxyz')
      const transfer$ = hot('15ms ----------b')
      const machine = { initial: '', apply: (s: string, c: string) => [s + c, s + c] as const }
      const servers = cluster(3, { machine })
      word$.pipe(propose(servers.node(id), { forward: true })).subscribe((text) => texts.push(text))
      const leader$ = transfer$.pipe(mergeMap((to) => servers.node('a').transfer(to)))
      leader$.pipe(map((to) => expect(to).toBe('b'))).subscribe()
      servers.connect(hot('200ms |'))
    })
    expect(texts).toHaveLength(26)
    expect(texts.at(-1)).toBe('abcdefghijklmnopqrstuvwxyz')
  },
)
