import { describe, expect, it } from 'vitest'
import { streaming, type Value } from './streaming.ts'
import { itSampled, LONG } from '../../support/releaseTier.ts'

const seeds = Array.from({ length: 12 }, (_, i) => i + 1)
const runs = new Map<number, ReturnType<typeof streaming>>()
const runOnce = (seed: number) => runs.get(seed) ?? runs.set(seed, streaming(seed)).get(seed)!

const numbersOf = (log: readonly Value[], stream: string): number[] =>
  log.filter((value) => value.stream === stream).map(({ number }) => number)

describe('streams of proposals while servers crash, restart and are cut off', () => {
  itSampled(seeds, 6)('are applied in order, each value once: seed %i [bug 50][F42]', (seed) => {
    const { logs, results, whole } = runOnce(seed)
    const [log, ...others] = logs
    for (const other of others) expect(other).toEqual(log)
    for (const stream of new Set(log!.map(({ stream }) => stream))) {
      const numbers = numbersOf(log!, stream)
      expect(numbers, stream).toEqual(numbers.map((_, i) => i))
      expect(results.get(stream) ?? 0, stream).toBeLessThanOrEqual(numbers.length)
    }
    // A stream must reach its last value, unless its server stops.
    for (const [stream, count] of whole) {
      expect(numbersOf(log!, stream), stream).toHaveLength(count)
      expect(results.get(stream), stream).toBe(count)
    }
  })

  it('end only when their server stops, even if a snapshot replaces its log', LONG, () => {
    const all = seeds.map(runOnce)
    expect(new Set(all.flatMap(({ errors }) => errors))).toEqual(new Set(['Stopped']))
    expect(Math.min(...all.map(({ installs }) => installs))).toBeGreaterThan(0)
    expect(Math.min(...all.map(({ whole }) => whole.size))).toBeGreaterThan(1)
  })
})
