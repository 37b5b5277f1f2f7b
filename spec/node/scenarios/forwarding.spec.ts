import { map, mergeMap } from 'rxjs'
import { describe, expect, it } from 'vitest'
import type { RaftError } from '../../../lib/protocol/errors.ts'
import type { ProposalProgress } from '../../../lib/types/node.ts'
import { appliedBy, marbles, three } from './support.ts'
import { describeForwarding } from './forwardingSweep.ts'

/** Maps each step of a proposal to its first letter, and the last one to the result. */
const asText = map<ProposalProgress<string>, string>((progress) => {
  if (progress.type === 'applied') return `${progress.result} ${progress.index}`
  return progress.type === 'abandoned' ? 'x' : progress.type[0]!
})

describe('a proposal to a follower that forwards it', () => {
  it('reports its progress, and ends with the result of the follower', () => {
    marbles(({ by, hot, cold, expectObservable }, scheduler) => {
      // Two round trips, for the session and for the word. Then the acknowledgement and the commit.
      const toB = '         -------------(p|)'
      const appliedByB = by({
        production: '       -----------------w-------|',
        asReleased: '       --------------------w----|',
      })
      const progress = by({
        production: '       -----------------(qrct|)',
        asReleased: '       -----------------q--(rct|)',
      })
      const end = '         -------------------------|'
      const servers = three(scheduler, { forward: true })
      expectObservable(appliedBy(servers, 'b')).toBe(appliedByB)
      const progress$ = cold(toB).pipe(mergeMap(() => servers.node('b').propose('w')))
      expectObservable(progress$.pipe(asText)).toBe(progress, {
        q: 'q',
        r: 'r',
        c: 'c',
        t: 'w 3',
      })
      servers.connect(hot(end))
    })
  })

  it('has an unknown outcome if the leader is lost before it has answered', () => {
    marbles(({ hot }, scheduler) => {
      const toB$ = hot('    -------------w------------------------------')
      const crash$ = hot('  --------------a-----------------------------')
      const end = '         --------------------------------------------|'
      const servers = three(scheduler, { forward: true, crash$ })
      const ends: unknown[] = []
      toB$.subscribe((word) =>
        servers.node('b').submit(word, {
          applied: () => ends.push('applied'),
          failed: (error) => ends.push([error.name, (error as RaftError).outcome]),
        }),
      )
      servers.connect(hot(end))
      scheduler.schedule(() => expect(ends).toEqual([['Unanswered', 'unknown']]), 43)
    })
  })
})

describeForwarding('quick')
