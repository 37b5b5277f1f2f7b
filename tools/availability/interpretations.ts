import type { Latencies } from './trial.ts'

/** A possible meaning of "a broadcast time of roughly 15 ms" (thesis §9.4). */
export interface Interpretation extends Latencies {
  readonly meaning: string
}

/** Latency of gigabit Ethernet, which the thesis used: two network cards and a switch. */
const ethernet = [0.1, 0.3] as const

/**
 * The interpretation that the page uses: the program of the thesis writes five times before a server
 * hears from the new leader.
 */
export const fiveWrites: Interpretation = {
  meaning: 'five writes, 1.5–4.5 ms each',
  oneWay: ethernet,
  write: [1.5, 4.5],
}

export const otherInterpretations: readonly Interpretation[] = [
  { meaning: 'five, 0.6–5.4 ms', oneWay: ethernet, write: [0.6, 5.4] },
  { meaning: 'five, exactly 3 ms', oneWay: ethernet, write: [3, 3] },
  { meaning: 'one write, 14–15 ms', oneWay: ethernet, write: [14, 15] },
  { meaning: 'network, 5–10 ms each way', oneWay: [5, 10], write: [0.2, 1] },
]
