import type { Result } from './report.ts'

/** Formats results, one a line. */
export function formatResults(results: readonly Result[]): string {
  const width = Math.max(14, ...results.map(({ metric }) => metric.length))
  return results.map((result) => line(result, width)).join('\n')
}

function line(result: Result, width: number): string {
  const { case: name, metric, unit, median, min, max, runs } = result
  const range = runs === 1 ? '' : ` (${formatNumber(min)}–${formatNumber(max)})`
  const value = `${formatNumber(median)}${range} ${unit}`
  return `${name.padEnd(26)}  ${metric.padEnd(width)}  ${value.padStart(34)}${beside(result)}${aim(result)}`
}

function beside({ ratioTo, ratio, ratioMin, ratioMax, runs }: Result): string {
  if (ratioTo === null || ratio === null) return ''
  const range =
    runs === 1 ? '' : ` (${formatNumber(ratioMin ?? ratio)}–${formatNumber(ratioMax ?? ratio)})`
  return `  × ${formatNumber(ratio)}${range} of ${ratioTo}`
}

const aim = ({ target, met }: Result): string =>
  target === null ? '' : `  ${met === true ? 'met' : 'missed'}: ${formatNumber(target)}`

/** Formats a number with three significant digits. */
function formatNumber(value: number): string {
  if (Math.abs(value) >= 100 || Number.isInteger(value)) {
    return Math.round(value).toLocaleString('en')
  }
  return Number(value.toPrecision(3)).toString()
}
