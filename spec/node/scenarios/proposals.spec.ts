import { map, mergeMap } from 'rxjs'
import { describe, expect, it } from 'vitest'
import type { NodeId } from '../../../lib/protocol/types.ts'
import type { ProposalProgress } from '../../../lib/types/node.ts'
import { appliedBy, sets, marbles, three, write } from './support.ts'
import { RaftError } from '../../../lib/protocol/errors.ts'
import { proposing, type End, type Proposing } from '../../support/faulty/proposing.ts'
import { itSampled, LONG } from '../../support/releaseTier.ts'

describe('proposals to a leader that is cut off', () => {
  const groups = { p: [['a']], h: undefined }
  const progressOf = map<ProposalProgress<string>, string>(({ type }) =>
    type === 'abandoned' ? 'x' : type[0]!,
  )

  it('fail as superseded if the others have another entry in their place [bug 50]', () => {
    marbles(({ hot, cold, expectObservable }, scheduler) => {
      const cut$ = hot('    ------------------p-----------------h---------', groups)
      const toA = '         -------------------(a|)'
      const toB = '         ----------------------------------(b|)'
      const progressA = '   -------------------q-----------------------(x|)'
      const progressB = '   ----------------------------------q-(rca|)'
      const end = '         ----------------------------------------------|'
      const appliedByAll = '-------------------------------------------b--|'
      const servers = three(scheduler, { partitions$: cut$ })
      const propose = (id: NodeId, words: string) =>
        cold(words).pipe(
          mergeMap((word) => servers.node(id).propose(word)),
          progressOf,
        )
      expectObservable(propose('a', toA)).toBe(progressA)
      expectObservable(propose('b', toB)).toBe(progressB)
      expectObservable(appliedBy(servers, 'a')).toBe(appliedByAll)
      servers.connect(hot(end))
    })
  })

  it('succeed, and are applied once, if another server has them and wins the election', () => {
    marbles(({ by, hot, cold, expectObservable }, scheduler) => {
      // The word reaches `b` and `c`, but their acknowledgements do not reach `a`.
      const cut$ = hot('   ------------------p-----------------h---------', groups)
      const toA = '        ----------------(a|)'
      const progressA = '  ----------------q------------------------(rca|)'
      const end = '        ----------------------------------------------|'
      const appliedByA = ' -----------------------------------------a----|'
      const appliedByB = by({
        production: '      -----------------a----------------------------|',
        noShortcut: '      -------------------------------a--------------|',
      })
      const servers = three(scheduler, { partitions$: cut$ })
      const progress$ = cold(toA).pipe(
        mergeMap((word) => servers.node('a').propose(word)),
        progressOf,
      )
      expectObservable(progress$).toBe(progressA)
      expectObservable(appliedBy(servers, 'a')).toBe(appliedByA)
      expectObservable(appliedBy(servers, 'b')).toBe(appliedByB)
      servers.connect(hot(end))
    })
  })

  // Today `z` is reported as applied, with the result of `q`.
  it('fail as superseded even if the other entry has an earlier term [bug 50]', () => {
    marbles(({ hot, cold, expectObservable }, scheduler) => {
      // `a` alone has `p` and `q`, of term 1, at 2 and 3. `b` wins term 2, is cut off before it can tell
      // anybody, and takes in `z` at 3. `a` wins term 3: what is committed at 3 is `q`, of term 1.
      const groups = { a: [['a']], b: [['b']], n: undefined }
      const cut$ = hot('    -----------------a---------b--------------------n-----------', groups)
      const toA$ = hot('    ------------------pq----------------------------------------')
      const toB = '         ----------------------------(z|)'
      const end = '         ------------------------------------------------------------|'
      const leads = '       n---------a---------------wb----------n----a----------------|'
      const appliedByB = '  ------------------------------------------------------(pq)--|'
      const progress = '    ----------------------------q-------------------------(x|)'
      const servers = three(scheduler, { partitions$: cut$ })
      const propose = (word: string) => servers.node('b').propose(word)
      expectObservable(servers.leaders$).toBe(leads, { ...sets, w: ['a', 'b'] })
      expectObservable(appliedBy(servers, 'b')).toBe(appliedByB)
      expectObservable(cold(toB).pipe(mergeMap(propose), progressOf)).toBe(progress)
      write(servers, 'a', toA$)
      servers.connect(hot(end))
    })
  })
})

describe('proposals while servers crash, restart and are cut off', () => {
  const seeds = Array.from({ length: 25 }, (_, i) => i + 1)
  const runs = new Map<number, Proposing>()
  const runOnce = (seed: number) => runs.get(seed) ?? runs.set(seed, proposing(seed)).get(seed)!

  itSampled(seeds, 8)(
    'each proposal ends once, with its true outcome: seed %i [bug 50][F42]',
    (seed) => {
      const { words, ends, logs, disagreements } = runOnce(seed)
      expect(disagreements).toEqual([])
      const log = logs[0]!
      for (const other of logs) expect(other).toEqual(log)
      expect(new Set(log).size).toBe(log.length)
      expect(log.some((word) => word.startsWith('last'))).toBe(true)
      for (const word of words) {
        expect(ends.get(word), word).toHaveLength(1)
        const [end] = ends.get(word)!
        const { times, result } = claimOf(end!)
        expect(times, word).toContain(log.includes(word) ? 1 : 0)
        if (result !== undefined) expect(log[result - 1]).toBe(word)
      }
    },
  )

  it('every kind of outcome occurs', LONG, () => {
    const ends = seeds.flatMap((seed) => [...runOnce(seed).ends.values()].flat())
    const kinds = new Set(ends.map((end) => ('type' in end ? end.type : end.name)))
    expect([...kinds].sort()).toEqual(['NotLeader', 'Stopped', 'Timeout', 'abandoned', 'applied'])
  })
})

/** Returns how often, and at which index, a word may be in the log, given how its proposal ended. */
function claimOf(end: End): { readonly times: readonly number[]; readonly result?: number } {
  if (end instanceof RaftError) return { times: end.outcome === 'none' ? [0] : [0, 1] }
  if (end instanceof Error) throw end
  return end.type === 'applied' ? { times: [1], result: end.result } : { times: [0] }
}
