import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { latencyPlot, pointsIn } from '../../../tools/plots/latency.ts'

it('a row of the table gives the rate and the median latency of each store', () => {
  const row =
    '| writes, 1,000 clients | 9,000 /s | 800 /s | 11 (9–12) | 1.5 / 21 ms | 87 / 231 ms |'
  expect(pointsIn(row)).toMatchObject([
    { name: 'rxraft', clients: 1_000, rate: 9_000, ms: 1.5 },
    { name: 'etcd', clients: 1_000, rate: 800, ms: 87 },
  ])
})

it('a page without the table, or with other columns, is refused', () => {
  expect(() => pointsIn('')).toThrow('has no row')
  expect(() => pointsIn('| writes, 1 client | 5 /s |')).toThrow('a number in column 5')
})

it('the plot of the performance page shows its table', () => {
  const read = (ending: string) => readFileSync(`docs/operate/performance.${ending}`, 'utf8')
  expect(read('svg') === latencyPlot(read('md')), 'run `npm run bench:plots`').toBe(true)
})
