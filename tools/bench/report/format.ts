import type { Result } from './report.ts'

/** Formats results, one a line. */
export function formatResults(results: readonly Result[]): string {
  const width = Math.max(14, ...results.map(({ metric }) => metric.length))
  return results.map((result) => line(result, width)).join('\n')
}

/** Formats results with one metric a line, and one case or baseline a column. */
export function formatGrid(results: readonly Result[]): string {
  const titleOf = (it: Result) => (it.ratioTo === null ? it.case : `${it.case} ÷ ${it.ratioTo}`)
  const titles = [...new Set(results.map(titleOf))]
  const metrics = [...new Set(results.map(({ metric }) => metric))]
  const cellsOf = (metric: string) => results.filter((it) => it.metric === metric).map(cell)
  const rows = [['', ...titles], ...metrics.map((metric) => [metric, ...cellsOf(metric)])]
  const padded = (text: string, i: number) =>
    text.padEnd(Math.max(...rows.map((row) => row[i]!.length)))
  return rows.map((row) => row.map(padded).join('   ').trimEnd()).join('\n')
}

function cell(result: Result): string {
  const { median, min, max, ratio, ratioMin, ratioMax, unit, runs } = result
  const range = ` (${formatNumber(ratioMin ?? min)}–${formatNumber(ratioMax ?? max)})`
  const value = formatNumber(ratio ?? median) + (runs === 1 ? '' : range)
  return (ratio === null ? `${value} ${unit}` : value) + aim(result)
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
