import { describe, expect, it } from 'vitest'
import { RaftError } from '../../../lib/protocol/errors.ts'
import { proposing, type End, type Proposing } from '../../support/faulty/proposing.ts'
import { casesOf, type Part } from '../../support/sweeps.ts'

export function describeProposals(part: Part): void {
  describe('proposals while servers crash, restart and are cut off', () => {
    const seeds = Array.from({ length: 25 }, (_, i) => i + 1)
    const runs = new Map<number, Proposing>()
    const runOnce = (seed: number) => runs.get(seed) ?? runs.set(seed, proposing(seed)).get(seed)!

    it.each(casesOf(part, seeds))(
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

    if (part === 'slow') {
      it('every kind of outcome occurs', () => {
        const ends = seeds.flatMap((seed) => [...runOnce(seed).ends.values()].flat())
        const kinds = new Set(ends.map((end) => ('type' in end ? end.type : end.name)))
        expect([...kinds].sort()).toEqual([
          'NotLeader',
          'Stopped',
          'Timeout',
          'abandoned',
          'applied',
        ])
      })
    }
  })
}

/** Returns how often, and at which index, a word may be in the log, given how its proposal ended. */
function claimOf(end: End): { readonly times: readonly number[]; readonly result?: number } {
  if (end instanceof RaftError) return { times: end.outcome === 'none' ? [0] : [0, 1] }
  if (end instanceof Error) throw end
  return end.type === 'applied' ? { times: [1], result: end.result } : { times: [0] }
}
