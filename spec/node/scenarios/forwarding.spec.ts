import { map, mergeMap } from 'rxjs'
import { describe, expect, it } from 'vitest'
import type { ProposalProgress } from '../../../lib/types/node.ts'
import { appliedBy, marbles, three } from './support.ts'
import { RaftError } from '../../../lib/protocol/errors.ts'
import { proposing, type End, type Proposing } from '../../support/faulty/proposing.ts'
import { retrying } from './retrying.ts'
import { itSampled, LONG } from '../../support/releaseTier.ts'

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
        noShortcut: '       --------------------w----|',
      })
      const progress = by({
        production: '       -----------------(qrct|)',
        noShortcut: '       -----------------q--(rct|)',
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

describe('forwarded proposals while servers crash, restart and are cut off', () => {
  const seeds = Array.from({ length: 25 }, (_, i) => i + 1)
  const runs = new Map<number, Proposing>()
  const runOnce = (seed: number) =>
    runs.get(seed) ?? runs.set(seed, proposing(seed, { forward: true })).get(seed)!

  itSampled(seeds, 8)(
    'each proposal ends once, with its true outcome: seed %i [bug 50][F42][F1]',
    (seed) => {
      const { words, ends, logs, disagreements } = runOnce(seed)
      expect(disagreements).toEqual([])
      const log = logs[0]!
      for (const other of logs) expect(other).toEqual(log)
      expect(new Set(log).size).toBe(log.length)
      for (const word of words) {
        expect(ends.get(word), word).toHaveLength(1)
        const [end] = ends.get(word)!
        expect(timesOf(end!), word).toContain(log.includes(word) ? 1 : 0)
        if ('type' in end! && end.type === 'applied') expect(log[end.result - 1]).toBe(word)
      }
    },
  )

  it('followers apply forwarded proposals, and every kind of outcome occurs', LONG, () => {
    const ends = seeds.map(runOnce).flatMap((run) => [...run.ends.values()].flat())
    const kinds = new Set(ends.map((end) => ('type' in end ? end.type : end.name)))
    expect([...kinds].sort()).toEqual([
      'NotLeader',
      'Stopped',
      'Superseded',
      'Unanswered',
      'applied',
    ])
    const applied = seeds
      .map(runOnce)
      .map(
        ({ ends }) =>
          ['a', 'b', 'c'].filter((id) => isApplied(ends.get(`last of ${id}`)?.[0])).length,
      )
    expect(Math.min(...applied)).toBe(3)
  })

  itSampled(seeds, 12)('retried proposals are applied once: seed %i [F43]', (seed) => {
    const { answers, written } = retrying(seed, { forward: true })
    const [words] = written
    for (const other of written) expect(other).toEqual(words)
    expect(new Set(words).size).toBe(words!.length)
    for (const [word, place] of answers) {
      if (place !== undefined) expect(words![place - 1]).toBe(word)
    }
  })
})

const isApplied = (end: End | undefined): boolean =>
  end !== undefined && 'type' in end && end.type === 'applied'

/** Returns how often a word may be in the log, given how its proposal ended. */
function timesOf(end: End): readonly number[] {
  if (end instanceof RaftError) return end.outcome === 'none' ? [0] : [0, 1]
  if (end instanceof Error) throw end
  return end.type === 'applied' ? [1] : [0]
}
