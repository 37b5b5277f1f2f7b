import { axisX, axisY, gridY, plot, type Markish } from '@observablehq/plot'
import { parseHTML } from 'linkedom'

/** One coordinate system with its content. */
export interface Chart {
  readonly height: number
  /** Returns an SVG fragment at this position. */
  draw(x: number, y: number, width: number): string
}

export interface Axis {
  readonly label: string
  readonly scale: 'linear' | 'log' | 'sqrt'
  /** Values that get a tick and a label. */
  readonly ticks: readonly number[]
  readonly format: (value: number) => string
  /** Default: the range of the values. */
  readonly domain?: readonly [from: number, to: number]
}

/** The plot library needs a document, which Node lacks. */
const { document } = parseHTML('<html></html>') as { readonly document: unknown }

const HEIGHT = 240
const GAP = 12

export const chart = (x: Axis, y: Axis, marks: readonly Markish[]): Chart => ({
  height: HEIGHT + GAP,
  draw: (left, top, width) => {
    const drawn = plot({
      document,
      width,
      height: HEIGHT,
      marginLeft: 44,
      marginRight: 8,
      marginTop: 28,
      marginBottom: 36,
      style: { fontSize: '11px' },
      insetLeft: 10,
      insetRight: 10,
      x: scaleOf(x),
      y: scaleOf(y),
      marks: [
        gridY(y.ticks),
        axisX(x.ticks, { ...axisOf(x), labelAnchor: 'center' }),
        axisY(y.ticks, { ...axisOf(y), labelAnchor: 'top' }),
        ...marks,
      ],
    }) as unknown as Element
    // The library's stylesheet addresses a whole page, and would stretch a fragment.
    drawn.querySelector('style').remove()
    drawn.setAttribute('x', `${left}`)
    drawn.setAttribute('y', `${top}`)
    return rounded(drawn.outerHTML)
  },
})

/** The members of DOM elements that this file uses: the project has no browser types. */
interface Element {
  readonly outerHTML: string
  querySelector(selector: string): { remove(): void }
  setAttribute(name: string, value: string): void
}

/** Values off the axis are drawn at its ends. */
export const scaleOf = ({ scale, domain }: Axis) => ({
  type: scale,
  clamp: true,
  ...(domain && { domain }),
})

/** Label every tick: by default the library leaves some out on a logarithmic axis. */
const axisOf = ({ label, format }: Axis) => ({
  label,
  labelArrow: 'none' as const,
  text: format,
})

/** Rounds coordinates to tenths of a pixel, for smaller files. */
const rounded = (markup: string): string =>
  markup.replace(/-?\d+\.\d{3,}/g, (number) => `${Number(Number(number).toFixed(1))}`)
