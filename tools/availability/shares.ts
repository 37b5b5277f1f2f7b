import { dot, line, type Markish } from '@observablehq/plot'
import { chart, type Axis, type Chart } from '../plots/chart.ts'

/** A cumulative distribution. */
export interface Share {
  readonly colour: string
  /** In ascending order. */
  readonly sorted: readonly number[]
  readonly isDashed?: boolean
}

/** A value, and the known share of values that do not exceed it. */
export interface Mark {
  readonly colour: string
  readonly value: number
  readonly part: number
}

/** Largest number of points in a curve: more would not be visible. */
const POINTS = 200

/** Draws cumulative distributions. Values off the axis are drawn at its ends. */
export const sharesOf = (x: Axis, shares: readonly Share[], marks: readonly Mark[]): Chart =>
  chart(x, PARTS, [
    ...shares.map(lineOf),
    dot(marks, { x: 'value', y: 'part', fill: 'colour', r: 3.5 }),
  ])

const PARTS: Axis = {
  label: 'part of all',
  scale: 'linear',
  domain: [0, 1],
  ticks: [0, 0.25, 0.5, 0.75, 1],
  format: (part) => `${100 * part} %`,
}

function lineOf({ colour, sorted, isDashed = false }: Share): Markish {
  const points = distributionOf(sorted)
  const dashes = isDashed ? { strokeDasharray: '4 3' } : {}
  return line(points, { x: 'value', y: 'part', stroke: colour, ...dashes })
}

/** Returns for increasing shares of the values the largest value in each. Expects at least one value. */
export function distributionOf(
  sorted: readonly number[],
): readonly { readonly value: number; readonly part: number }[] {
  const count = Math.min(POINTS, sorted.length)
  return Array.from({ length: count + 1 }, (_, i) => {
    const part = i / count
    return { value: sorted[Math.max(0, Math.ceil(part * sorted.length) - 1)]!, part }
  })
}
