import type { ClusterView } from '../../overview/view.ts'
import { termColors, type ColorOf } from '../termColors.ts'

export const MINUTE = 60_000

/** Pixels that a bar needs, with its gap. */
const MIN_BAR_WIDTH = 9

/** Milliseconds that the drawing moves on without a new view. */
export const GLIDE = 2_000

/** Commits at one place of the stream. */
export interface Bar {
  readonly at: number
  readonly term: number
  readonly count?: number
  readonly key?: string
}

/** What all lines of the stream share. */
export interface Scale {
  readonly now: number
  /** The time at the left edge. */
  readonly start: number
  readonly period: number
  readonly width: number
  readonly x: (at: number) => number
  readonly colorOf: ColorOf
  /** Milliseconds of a bar, or 0 if each commit is a marble. */
  readonly step: number
  readonly bars: readonly Bar[]
  readonly isMoving: boolean
}

export const isPhone = (): boolean => matchMedia('(width < 700px)').matches

export function scaleOf(view: ClusterView, period: number, width: number): Scale {
  const { at: now, commits, isStale } = view
  const isMoving = !isStale && !matchMedia('(prefers-reduced-motion)').matches
  // Without motion the stream jumps once a second, however often it is drawn.
  const start = (isMoving ? now : now - (now % 1_000)) - period
  const single = period === MINUTE ? commits.single : undefined
  const step = single ? 0 : period / (width / 60 < MIN_BAR_WIDTH ? 30 : 60)
  const x = (at: number): number => {
    const shown = Math.max(start - period, isMoving ? at : Math.min(at, start + period))
    return Math.round(((shown - start) / period) * width * 10) / 10
  }
  const bars = single ?? barsOf(commits.seconds, step, start, now)
  return { now, start, period, width, x, colorOf: termColors(view), step, bars, isMoving }
}

/** Leaves out the bar that still grows: it would look like a drop. */
function barsOf(
  seconds: ClusterView['commits']['seconds'],
  step: number,
  start: number,
  now: number,
): Bar[] {
  const bars = new Map<number, Bar>()
  for (const { at, term, count } of seconds) {
    const end = at - (at % step) + step
    if (end <= start || end > now) continue
    bars.set(end, { at: end - step / 2, term, count: count + (bars.get(end)?.count ?? 0) })
  }
  return [...bars.values()]
}
