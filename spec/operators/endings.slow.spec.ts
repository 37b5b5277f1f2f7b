// @module-tag search
import { Subject } from 'rxjs'
import { expect, it } from 'vitest'
import { propose } from '../../operators/index.ts'
import { bank, collect } from '../node/streams/support.ts'
import { describeEndings } from './endings.ts'

describeEndings(1)

const cause = new Error('the source has failed')

it.each<[string, (source$: Subject<number>) => void, object]>([
  [
    'an error of the source',
    (source$) => source$.error(cause),
    { code: 'timeout', cause, unconfirmed: 1 },
  ],
  [
    'a refused value',
    (source$) => source$.next(Symbol() as never),
    { code: 'timeout', unconfirmed: 1 },
  ],
  [
    'an overflow',
    (source$) => [1, 1, 1].forEach((by) => source$.next(by)),
    { code: 'overloaded', unconfirmed: 2 },
  ],
])('%s waits for earlier results as long as `proposeTimeout`', (_, end, expected) => {
  const { servers, a, pass } = bank({ proposeTimeout: 700 })
  const values$ = new Subject<number>()
  const seen = collect(values$.pipe(propose(a, { concurrency: 2, buffer: 1 })))
  values$.next(1)
  pass(20)
  servers.partition([['a'], ['b', 'c']])
  values$.next(1)
  end(values$)
  pass(699)
  expect(seen).toEqual([1])
  pass(1)
  expect(seen).toMatchObject([1, { outcome: 'unknown', ...expected }])
})

it.each([true, false])(
  'a follower that does not forward refuses a stream with the outcome none (ordered: %s)',
  (ordered) => {
    const { servers, pass } = bank()
    const seen = collect(propose(servers.node('b'), { ordered })([1, 2, 3]))
    pass(10)
    expect(seen).toMatchObject([{ code: 'not-leader', outcome: 'none' }])
  },
)
