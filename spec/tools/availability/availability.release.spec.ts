import { describe, expect, it } from 'vitest'
import { scaleOf } from '../../../tools/plots/chart.ts'
import { distributionOf } from '../../../tools/availability/shares.ts'
import { dotsOf, linesOf, svg, TIME } from '../../../tools/availability/plot.ts'
import { fiveWrites, otherInterpretations } from '../../../tools/availability/interpretations.ts'
import { markdown, type Row } from '../../../tools/availability/report.ts'
import { quantile, statisticsOf } from '../../../tools/availability/statistics.ts'
import { thesis } from '../../../tools/availability/thesis.ts'
import {
  downTime,
  downTimes,
  type Experiment,
  type Range,
} from '../../../tools/availability/trial.ts'

const plain = (timeouts: Range): Experiment => ({ ...fiveWrites, timeouts, preVote: false })

describe('the time without a leader', () => {
  it('depends only on the experiment and the seed', () => {
    const experiment = plain([150, 300])
    expect(downTime(experiment, 7)).toBe(downTime(experiment, 7))
    expect(downTime(experiment, 8)).not.toBe(downTime(experiment, 7))
  })

  it.each(thesis)(
    'is close to that of the thesis with timeouts of %j',
    (timeouts, { median, p99 }) => {
      const ours = statisticsOf(downTimes(plain(timeouts), 300))
      expect(ours.median / median).toBeGreaterThan(0.85)
      expect(ours.median / median).toBeLessThan(1.15)
      expect(ours.p99 / p99).toBeGreaterThan(0.6)
      expect(ours.p99 / p99).toBeLessThan(1.4)
    },
  )

  it('counts from a crash at a random moment between two heartbeats', () => {
    const ours = downTimes(plain([150, 155]), 200)
    // Half the timeouts, and what a request, a vote and the first word of a leader take.
    expect(ours[0]).toBeGreaterThan(150 - 75 + 4)
    expect(ours[0]).toBeLessThan(150 - 75 + 20)
    const wide = downTimes(plain([150, 300]), 200)
    expect(quantile(wide, 0.9) - quantile(wide, 0.1)).toBeGreaterThan(75)
  })

  it('is longer if two of the four survivors cannot win, because most of their timeouts are in vain', () => {
    // The first of two timers is later than the first of four: 50 ms after the shortest, not 30 ms.
    const timeout = 150 + 50 - 75 / 2
    const ours = downTimes(plain([150, 300]), 600)
    expect(mean(ours)).toBeGreaterThan(timeout + 4)
    expect(mean(ours)).toBeLessThan(timeout + 20)
  })

  it('is long with slow vote requests, because nearly all elections split the vote', () => {
    const [, , , inTheNetwork] = otherInterpretations
    const ours = downTimes({ ...inTheNetwork!, timeouts: [150, 155], preVote: false }, 60)
    expect(quantile(ours, 0.15)).toBeGreaterThan(200)
    expect(quantile(ours, 0.5)).toBeGreaterThan(700)
  })

  it('is short with pre-vote, because elections hardly ever split the vote', () => {
    const ours = statisticsOf(downTimes({ ...plain([150, 155]), preVote: true }, 100))
    expect(ours.median).toBeLessThan(140)
  })
})

describe('statisticsOf', () => {
  it('returns the smallest values that the given share does not exceed', () => {
    const hundreds = Array.from({ length: 200 }, (_, i) => i + 1)
    expect(statisticsOf(hundreds)).toEqual({ median: 100, p99: 198, max: 200 })
    expect(statisticsOf([1, 2, 30])).toEqual({ median: 2, p99: 30, max: 30 })
    expect(statisticsOf([5])).toEqual({ median: 5, p99: 5, max: 5 })
    expect(quantile([5, 6], 0)).toBe(5)
  })

  it('returns NaN without values', () => {
    expect(statisticsOf([])).toEqual({ median: NaN, p99: NaN, max: NaN })
  })
})

describe('the page on availability', () => {
  const lines = markdown([row([150, 155]), row([150, 300])], 1_000).split('\n')

  it('shows each range of timeouts beside the thesis', () => {
    const ranges = lines.filter((line) => /^\| 150–(155|300) /.test(line))
    expect(ranges.map(cellsOf)).toEqual([
      ['150–155', '287', '1,224', '2,143', '150', '199', '1,200', '20', '20', '20'],
      ['150–300', '287', '1,224', '2,143', '150', '199', '1,200', '20', '20', '20'],
    ])
    expect(lines.join(' ')).toContain('1,000 trials for each')
  })

  it('has a title for each column', () => {
    const [first] = lines.filter((line) => line.startsWith('| timeouts'))
    expect(cellsOf(first!)).toHaveLength(10)
  })

  it('opens with the default timeouts', () => {
    expect(lines.join(' ')).toContain('new one within 20 ms (median)')
    expect(lines.join(' ')).toContain('timeouts of 150 to 300 ms')
  })
})

describe('the plot of availability', () => {
  const rows = [row([150, 155]), row([150, 300])]

  it('has two lines for each range, dashed without pre-vote', () => {
    const lines = linesOf(rows)
    expect(lines.map(({ sorted }) => sorted)).toEqual(
      rows.flatMap(({ plain, preVote }) => [plain, preVote]),
    )
    expect(lines.map(({ isDashed }) => isDashed ?? false)).toEqual([true, false, true, false])
    expect(new Set(lines.map(({ colour }) => colour)).size).toBe(2)
  })

  it('has dots for the median, the 99th percentile and the maximum of the thesis', () => {
    const dots = dotsOf(rows)
    const points = dots.map(({ value, part }) => [value, part])
    const ofOneRange = [
      [287, 0.5],
      [1_224, 0.99],
      [2_143, 1],
    ]
    expect(points).toEqual([...ofOneRange, ...ofOneRange])
    expect(dots[0]!.colour).toBe(linesOf(rows)[0]!.colour)
    expect(dots[3]!.colour).toBe(linesOf(rows)[2]!.colour)
  })

  it('shows time on a logarithmic axis, and values off the axis at its ends', () => {
    expect(scaleOf(TIME)).toEqual({ type: 'log', clamp: true, domain: [50, 5_000] })
    expect(TIME.ticks.map(TIME.format)).toEqual(['50', '100', '200', '500', '1000', '2000', '5000'])
  })

  it('rises from the shortest time to the longest', () => {
    const points = distributionOf(rows[0]!.plain)
    expect(points[0]).toEqual({ value: 101, part: 0 })
    expect(points[50]).toEqual({ value: 150, part: 0.5 })
    expect(points.at(-1)).toEqual({ value: 1_200, part: 1 })
  })

  it('is a well-formed SVG that names each range', () => {
    const drawn = svg(rows)
    const open = drawn.match(/<[a-z]+/g)!.length
    const closed = drawn.match(/<\/[a-z]+>|\/>/g)!.length
    expect(open).toBe(closed)
    expect(drawn).not.toMatch(/NaN|undefined/)
    expect(drawn).toContain('150–300 ms</tspan>')
  })
})

/** 100 trials from 101 ms to 199 ms and one of 1,200 ms; 93 are shorter than 193.75 ms. */
function row(timeouts: Range): Row {
  const plain = [...Array.from({ length: 99 }, (_, i) => 100 + (i + 1)), 1_200].sort(
    (a, b) => a - b,
  )
  return {
    timeouts,
    thesis: { median: 287, p99: 1224, max: 2143 },
    plain,
    preVote: [20],
    others: [[{ ...fiveWrites, meaning: 'of a test' }, [40]]],
  }
}

const mean = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length

const cellsOf = (line: string): string[] =>
  line
    .split('|')
    .slice(1, -1)
    .map((cell) => cell.trim())
