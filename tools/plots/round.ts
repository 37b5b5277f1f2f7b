import type { Axis } from './chart.ts'

/** Factor between the outermost value and the end of its axis. */
const MARGIN = 1.2

/**
 * Creates a logarithmic axis for these values. Its ticks are the powers of ten, with 2 and 5 between them
 * if those are few.
 */
export function roundOf(values: readonly number[]): Pick<Axis, 'ticks' | 'format' | 'domain'> {
  const [from, to] = [Math.min(...values) / MARGIN, Math.max(...values) * MARGIN]
  const steps = to / from > 300 ? [1] : [1, 2, 5]
  const ticks: number[] = []
  for (let power = Math.floor(Math.log10(from)); 10 ** power <= to; power++) {
    // Negative powers of ten are not exact.
    for (const step of steps) ticks.push(Number((step * 10 ** power).toPrecision(1)))
  }
  return {
    ticks: ticks.filter((tick) => tick >= from && tick <= to),
    format: abbreviate,
    domain: [from, to],
  }
}

/** Formats 2000 as 2k, and 1500000 as 1.5M. */
function abbreviate(value: number): string {
  if (value >= 1e6) return `${value / 1e6}M`
  return value >= 1e3 ? `${value / 1e3}k` : String(value)
}
