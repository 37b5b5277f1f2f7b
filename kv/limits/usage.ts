import type { Usage } from '../../extensions/admin/limitUsage.ts'

export type { Usage }

/** A full server has space again below this share of its limit, so that it does not change with each write. */
const RESUME = 0.95

export const usageOf = (used: number, limit: number, wasFull: boolean): Usage => ({
  used,
  limit,
  isFull: used >= (wasFull ? RESUME * limit : limit),
})

/** Bytes a millisecond: more than clients can write. */
const MAX_GROWTH = 200_000

/** Milliseconds until the next measurement: too few for clients to get far beyond the limit. */
export const delayAfter = ({ used, limit }: Usage): number =>
  Math.min(1_000, Math.max(50, (limit - used) / MAX_GROWTH))
