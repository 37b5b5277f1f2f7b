import type { Millis } from '../../lib/protocol/types.ts'
import type { Interpretation } from './interpretations.ts'
import { statisticsOf, type Statistics } from './statistics.ts'
import type { Range } from './trial.ts'

/** Results for one range of election timeouts. */
export interface Row {
  readonly timeouts: Range
  /** Results of the thesis for the same experiment. */
  readonly thesis: Statistics
  /** Sorted times without a leader, in ms: without pre-vote, as in the thesis, and with it (§9.6). */
  readonly plain: readonly Millis[]
  readonly preVote: readonly Millis[]
  /** Results of the other interpretations, without pre-vote. */
  readonly others: readonly (readonly [Interpretation, readonly Millis[]])[]
}

/** Renders the page. Each figure comes from `trials` trials. */
export const markdown = (rows: readonly Row[], trials: number): string =>
  `# How long a cluster has no leader

${summary(rows.at(-1)!)}

Five servers run the real engine in virtual time, ${count(trials)} trials for each range of election timeouts. "Plain" is the protocol that the
thesis measured (§9.4), "pre-vote" the default of rxraft (§9.6). Milliseconds:

${table(
  ['timeouts', ...triple('thesis'), ...triple('plain'), ...triple('pre-vote')],
  rows.map(({ timeouts, thesis, plain, preVote }) => [
    timeouts.join('–'),
    ...cells(thesis),
    ...cells(statisticsOf(plain)),
    ...cells(statisticsOf(preVote)),
  ]),
)}

![Share of the trials that had a new leader after a given time](availability.svg)

\`npm run sim:availability\` repeats the measurement and writes this page.

## The experiment

As in the thesis, the leader crashes at a random moment between two heartbeats. These come at half the shortest timeout. Each server's log is shorter than
the one before, so two of the four survivors cannot be elected. The clock stops when a server hears the new leader.

The network takes 0.1 to 0.3 ms each way, and a write to disk 1.5 to 4.5 ms. The thesis gives only their sum, so these times were chosen to fit its curves.
Slower disks or networks split more votes, most of all with a narrow range of timeouts. The command above prints such cases too.
`

/** Says what users can expect with default timeouts. */
function summary({ timeouts, preVote }: Row): string {
  const { median, p99 } = statisticsOf(preVote)
  return `After a crash of the leader, a cluster has a new one within ${count(median)} ms (median). In 99 % of all cases it takes at most ${count(p99)} ms. That
holds for the default election timeouts of ${timeouts.join(' to ')} ms in a fast network, if the leader's connections close. A silent leader gets a [grace](../operate/leadership.md#timeouts) of 850 ms more.`
}

const triple = (who: string): string[] => [`${who} median`, 'p99', 'max']

const count = (value: number): string => Math.round(value).toLocaleString('en')

const cells = ({ median, p99, max }: Statistics): string[] => [median, p99, max].map(count)

/** Formats a table as Prettier does. */
function table(head: readonly string[], body: readonly (readonly string[])[]): string {
  const widths = head.map((_, i) => Math.max(...[head, ...body].map((cells) => cells[i]!.length)))
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell, i) => cell.padEnd(widths[i]!)).join(' | ')} |`
  return [line(head), line(widths.map((width) => '-'.repeat(width))), ...body.map(line)].join('\n')
}
