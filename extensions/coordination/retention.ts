// What the options of a worker say about its queue's finished jobs.

import type { QueueOptions, Retention } from './protocol.ts'

/** All bounds of a queue's finished jobs. */
export type Bounds = Retention & { readonly keep: number }

export const DEFAULT_KEEP = 10_000
/** The default of a schedule's `run`. */
export const FIRINGS_KEEP = 100
export const DEFAULT_ONCE_FOR = 86_400_000

export const BOUNDS = ['keepBytes', 'keepFor', 'keepFailed', 'keepFailedFor'] as const

const QUEUE_OPTIONS = ['keep', ...BOUNDS, 'onceFor', 'limit'] as const

const DEFAULTS = { keepBytes: 16 * 2 ** 20, keepFor: 7 * 86_400_000 }

/** A program that names a count gets that many. */
export function retentionOf(options: QueueOptions): Retention {
  const defaults: Retention = options.keep === undefined ? DEFAULTS : {}
  const retention: Record<string, number> = {}
  for (const bound of BOUNDS) {
    const value = options[bound] ?? defaults[bound] ?? Infinity
    if (value < Infinity) retention[bound] = value
  }
  return retention
}

/** The fewest options that give these bounds. */
export function optionsBehind(bounds: Bounds): QueueOptions {
  const { keep, keepBytes, keepFor } = bounds
  if (keep !== DEFAULT_KEEP || keepBytes === undefined || keepFor === undefined) return bounds
  return {
    ...bounds,
    keep: undefined,
    keepBytes: keepBytes === DEFAULTS.keepBytes ? undefined : keepBytes,
    keepFor: keepFor === DEFAULTS.keepFor ? undefined : keepFor,
  }
}

/** Picks the options of the queue that have a value. */
export function namedIn(options: QueueOptions): QueueOptions {
  const named: Record<string, unknown> = {}
  for (const name of QUEUE_OPTIONS) {
    if (options[name] !== undefined) named[name] = options[name]
  }
  return named
}
