import { describe, expect, it } from 'vitest'
import { formatResults, formatNumber } from '../../../tools/bench/report/format.ts'
import { summarize, type Quantity } from '../../../tools/bench/report/report.ts'

const measured = (given: Partial<Quantity>): Quantity => {
  return { suite: 's', case: 'c', metric: 'm', unit: 's', values: [1, 2, 3], ...given }
}

describe('summarize', () => {
  it('compares the median with the target if there is no baseline', () => {
    expect(summarize(measured({ aim: { atMost: 2 } }))).toMatchObject({ ratio: null, met: true })
    expect(summarize(measured({ aim: { atMost: 1.9 } }))).toMatchObject({ target: 1.9, met: false })
    expect(summarize(measured({ aim: { atLeast: 2.1 } }))).toMatchObject({ met: false })
  })

  it('compares the ratio with the target if there is a baseline', () => {
    const baseline = { name: 'y', values: [2, 2, 2] }
    const found = summarize(measured({ baseline, aim: { atMost: 1 } }))
    expect(found).toMatchObject({ ratio: 1, ratioMin: 0.5, ratioMax: 1.5, ratioTo: 'y', met: true })
  })
})

describe('formatResults', () => {
  it('shows the measurement, the ratio to the baseline, and the target', () => {
    const baseline = { name: 'y', values: [2, 2, 2] }
    const line = formatResults([summarize(measured({ baseline, aim: { atMost: 0.5 } }))])
    expect(line).toMatch(/^c +m +2 \(1–3\) s {2}× 1 \(0.5–1.5\) of y {2}missed: 0.5$/)
  })

  it('shows three significant digits', () => {
    expect([0.012345, 1.005, 42.25, 1234.5].map(formatNumber)).toEqual([
      '0.0123',
      '1',
      '42.3',
      '1,235',
    ])
  })
})
