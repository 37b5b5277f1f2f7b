// What the options of a worker say about its queue's finished jobs.

import type { Retention } from './protocol.ts'

/** All bounds of a queue's finished jobs. */
export type Bounds = Retention & { readonly keep: number }

export const DEFAULT_KEEP = 10_000
/** The default of a schedule's `run`. */
export const FIRINGS_KEEP = 100

const BOUNDS = ['keepBytes', 'keepFor', 'keepFailed', 'keepFailedFor'] as const

const WEEK = 7 * 86_400_000

/** A program that names a count gets that many. */
export function retentionOf(options: Partial<Bounds>): Retention {
  const retention: Record<string, number> =
    options.keep === undefined ? { keepBytes: 16 * 2 ** 20, keepFor: WEEK } : {}
  for (const bound of BOUNDS) {
    if (options[bound] !== undefined) retention[bound] = options[bound]
  }
  return retention
}
