import { familiesOf, type Family, type Labels, type Sample } from './families.ts'
import type { Histogram, Metrics } from './types.ts'

/** The `Content-Type` of `prometheusText`. */
export const PROMETHEUS_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

/** Bounds in ms that Prometheus gets. Each is a time series, so they are few. */
const BUCKETS = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1e3, 2.5e3, 5e3, 1e4, 6e4]

/** Formats the metrics of a node, and further ones of your own, as the response to `GET /metrics`. */
export const prometheusText = (metrics: Metrics, more: readonly Family[] = []): string =>
  [...familiesOf(metrics), ...more].flatMap(formatFamily).join('\n') + '\n'

function formatFamily({ name, type, help, samples }: Family): string[] {
  const lines = samples.flatMap((sample) => formatSample(name, sample))
  if (lines.length === 0) return []
  return [`# HELP ${name} ${escape(help)}`, `# TYPE ${name} ${type}`, ...lines]
}

function formatSample(name: string, { labels = {}, value }: Sample): string[] {
  if (value === undefined) return []
  return typeof value === 'number'
    ? [line(name, labels, value)]
    : formatHistogram(name, labels, value)
}

function formatHistogram(name: string, labels: Labels, histogram: Histogram): string[] {
  const { bounds, counts, count, sum } = histogram
  const upTo = (ms: number): number =>
    bounds.reduce((total, bound, i) => (bound <= ms ? total + counts[i]! : total), 0)
  return [
    ...BUCKETS.map((ms) => line(`${name}_bucket`, { ...labels, le: String(ms / 1000) }, upTo(ms))),
    line(`${name}_bucket`, { ...labels, le: '+Inf' }, count),
    line(`${name}_sum`, labels, sum / 1000),
    line(`${name}_count`, labels, count),
  ]
}

function line(name: string, labels: Labels, value: number): string {
  const pairs = Object.entries(labels).map(
    ([label, text]) => `${label}="${escape(text).replaceAll('"', '\\"')}"`,
  )
  const number = String(value).replace('Infinity', 'Inf')
  return pairs.length === 0 ? `${name} ${number}` : `${name}{${pairs.join(',')}} ${number}`
}

const escape = (text: string): string => text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')
