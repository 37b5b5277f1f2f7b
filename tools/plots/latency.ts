import { dot, line, text } from '@observablehq/plot'
import { chart, type Axis } from './chart.ts'
import { svg } from './page.ts'
import { roundOf } from './round.ts'

/** In the order of the table's columns. The colours are readable on white and on black. */
const STORES = [
  { name: 'rxraft', colour: '#3f7fe8' },
  { name: 'etcd', colour: '#d9730d' },
]

/** Reads the writes of both stores from the table of clients on the performance page. */
export function pointsIn(page: string) {
  const rows = page.match(/^\| writes, [\d,]+ client.*/gm)
  if (rows === null) throw new Error('the page has no row such as "| writes, 16 clients | …"')
  return rows.flatMap((row) => {
    const cells = row.replaceAll(',', '').split('|').slice(1)
    const numberIn = (column: number): number => {
      const found = /\d[\d.]*/.exec(cells[column] ?? '')
      if (found === null) throw new Error(`expected a number in column ${column + 1} of: ${row}`)
      return Number(found[0])
    }
    return STORES.map((store, i) => ({
      ...store,
      clients: numberIn(0),
      rate: numberIn(1 + i),
      ms: numberIn(4 + i),
    }))
  })
}

/** Draws the median latency over the throughput, as SVG. */
export function latencyPlot(page: string): string {
  const points = pointsIn(page)
  const axis = (label: string, field: 'rate' | 'ms'): Axis => ({
    label,
    scale: 'log',
    ...roundOf(points.map((point) => point[field])),
  })
  const at = { x: 'rate', y: 'ms' }
  return svg({
    title: 'Writes of 64 bytes to three servers',
    key: STORES,
    chart: chart(axis('writes a second', 'rate'), axis('median latency, ms', 'ms'), [
      line(points, { ...at, stroke: 'colour' }),
      dot(points, { ...at, fill: 'colour' }),
      text(points, { ...at, text: 'clients', dy: -11 }),
    ]),
    caption: [
      'Each dot has its number of clients. Lower and further right is better. Both axes are logarithmic.',
    ],
  })
}
