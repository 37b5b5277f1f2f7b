import type { Axis } from '../plots/chart.ts'
import { svg as drawn } from '../plots/page.ts'
import { sharesOf, type Mark, type Share } from './shares.ts'
import type { Row } from './report.ts'

const COLOURS = ['#d1242f', '#d9730d', '#2da44e', '#3f7fe8']

export const TIME: Axis = {
  label: 'ms without a leader',
  scale: 'log',
  ticks: [50, 100, 200, 500, 1_000, 2_000, 5_000],
  domain: [50, 5_000],
  format: String,
}

/** Plots the share of trials that had a new leader after a given time, with two lines for each range. */
export const svg = (rows: readonly Row[]): string =>
  drawn({
    title: 'How long five servers are without a leader',
    key: rows.map(({ timeouts }, i) => ({ name: `${timeouts.join('–')} ms`, colour: colourOf(i) })),
    chart: sharesOf(TIME, linesOf(rows), dotsOf(rows)),
    caption: [
      "Dashed: plain. Solid: pre-vote. Dots: the thesis's median, 99th percentile and longest.",
      'npm run sim:availability: virtual time, so the same on every machine.',
    ],
  })

/** Two lines for each range: without pre-vote, dashed, and with it. */
export const linesOf = (rows: readonly Row[]): Share[] =>
  rows.flatMap(({ plain, preVote }, i) => [
    { colour: colourOf(i), sorted: plain, isDashed: true },
    { colour: colourOf(i), sorted: preVote },
  ])

/** The results of the thesis, three for each range. */
export const dotsOf = (rows: readonly Row[]): Mark[] =>
  rows.flatMap(({ thesis: { median, p99, max } }, i) => [
    { colour: colourOf(i), value: median, part: 0.5 },
    { colour: colourOf(i), value: p99, part: 0.99 },
    { colour: colourOf(i), value: max, part: 1 },
  ])

const colourOf = (i: number): string => COLOURS[i % COLOURS.length]!
