import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { GLIDE, type Scale } from './scale.ts'

// All shapes lie on y = 0. The style sheet gives each class its form.

const MARKS = {
  lost: 'm-7-7l14 14m0-14l-14 14',
  stopped: 'm0-10v20',
  started: 'm0-10v20',
  snapshot: 'm0-6.5l6.5 6.5-6.5 6.5-6.5-6.5z',
} as const

export const mark = (type: keyof typeof MARKS, x: number, color?: string) => (
  <path class={`mark-${type}`} d={`M${x} 0${MARKS[type]}`} style={{ color }} />
)

export type LineKind = 'leader' | 'follower' | 'leaderless' | 'witness' | 'learner' | 'lacking'

export const line = (kind: LineKind, from: number, to: number) => (
  <path
    class={`line-${kind}`}
    d={kind === 'witness' ? `M${from}-2.5H${to}m0 5H${from}` : `M${from} 0H${to}`}
  />
)

/** One path for all dots of a line: a round cap on a stroke without length. */
export const dots = (kind: 'hole' | 'second' | 'single', xs: readonly number[]) => (
  <path class={`dots-${kind}`} d={xs.map((x) => `M${x} 0h0`).join('')} />
)

const RADII = { leader: 10, follower: 6.5, voter: 5, witness: 6.5, candidate: 8 } as const

export const head = (kind: keyof typeof RADII, x: number, color?: string) => (
  <circle class={`head-${kind}`} cx={x} r={RADII[kind]} style={{ color }} />
)

/** How much of a snapshot a server has copied. */
export const copyBar = (share: number, text?: string) => (
  <div class="copy-bar">
    <i style={{ width: `${100 * share}%` }} />
    {text}
  </div>
)

/** Pixels of a text, roughly. */
export const widthOf = (text: string): number => 6.6 * text.length

interface LaneProps {
  readonly scale: Scale
  /** What moves left with the time. */
  readonly children: ComponentChildren
  /** What stays in its place. */
  readonly fixed: ComponentChildren
}

/** One row of the drawing. The browser moves it between two views, without drawing it again. */
export function Lane({ scale: { x, now, isMoving }, children, fixed }: LaneProps) {
  const moving = useRef<HTMLDivElement>(null)
  const distance = Math.round(x(now - GLIDE) - x(now))
  useLayoutEffect(() => {
    if (!isMoving) return undefined
    const glide = moving.current!.animate(
      { translate: `${distance}px` },
      { duration: GLIDE, fill: 'forwards' },
    )
    return () => glide.cancel()
  }, [now, distance, isMoving])
  return (
    <>
      <div class="clipped">
        <div ref={moving}>
          <svg>{children}</svg>
        </div>
      </div>
      <svg>{fixed}</svg>
    </>
  )
}
