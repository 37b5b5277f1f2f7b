import { describe, expect, it } from 'vitest'
import { RaftError } from '../../../lib/protocol/errors.ts'
import { proposing, type End, type Proposing } from '../../support/faulty/proposing.ts'
import { retrying } from './retrying.ts'
import { casesOf, type Part } from '../../support/sweeps.ts'
import { itSampled } from '../../support/releaseTier.ts'

export function describeForwarding(part: Part): void {
  describe('forwarded proposals while servers crash, restart and are cut off', () => {
    const seeds = Array.from({ length: 25 }, (_, i) => i + 1)
    const runs = new Map<number, Proposing>()
    const runOnce = (seed: number) =>
      runs.get(seed) ?? runs.set(seed, proposing(seed, { forward: true })).get(seed)!

    it.each(casesOf(part, seeds))(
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

    if (part === 'slow') {
      it('followers apply forwarded proposals, and every kind of outcome occurs', () => {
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
    }

    const itOfSeeds = itSampled(casesOf(part, seeds), part === 'slow' ? 8 : 1)
    itOfSeeds('retried proposals are applied once: seed %i [F43]', (seed) => {
      const { answers, written } = retrying(seed, { forward: true })
      const [words] = written
      for (const other of written) expect(other).toEqual(words)
      expect(new Set(words).size).toBe(words!.length)
      for (const [word, place] of answers) {
        if (place !== undefined) expect(words![place - 1]).toBe(word)
      }
    })
  })
}

const isApplied = (end: End | undefined): boolean =>
  end !== undefined && 'type' in end && end.type === 'applied'

/** Returns how often a word may be in the log, given how its proposal ended. */
function timesOf(end: End): readonly number[] {
  if (end instanceof RaftError) return end.outcome === 'none' ? [0] : [0, 1]
  if (end instanceof Error) throw end
  return end.type === 'applied' ? [1] : [0]
}
