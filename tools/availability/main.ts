import { readFileSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import type { Millis } from '../../lib/protocol/types.ts'
import { svg } from './plot.ts'
import { fiveWrites, otherInterpretations } from './interpretations.ts'
import { markdown, type Row } from './report.ts'
import { statisticsOf, type Statistics } from './statistics.ts'
import { thesis } from './thesis.ts'
import { downTimes, type Range, type Latencies } from './trial.ts'

const { values } = parseArgs({
  options: {
    trials: { type: 'string', default: '1000' },
    /** Print the results without writing files. */
    dry: { type: 'boolean', default: false },
  },
})
const trials = Number(values.trials)
const rows = thesis.map(([timeouts, figures]) => measured(timeouts, figures))
if (!values.dry) {
  const path = 'docs/internals/availability.md'
  const page = readFileSync(path, 'utf8')
  // The suite `hosts` measures the rest of the page.
  writeFileSync(path, markdown(rows, trials) + page.slice(page.indexOf('\n## Beside etcd')))
  writeFileSync('docs/internals/availability.svg', svg(rows))
}

function measured(timeouts: Range, figures: Statistics): Row {
  const times = ({ oneWay, write }: Latencies, preVote: boolean): Millis[] =>
    downTimes({ timeouts, oneWay, write, preVote }, trials)
  console.log(`timeouts ${timeouts.join('–')} ms: median, 99th percentile, longest`)
  const row: Row = {
    timeouts,
    thesis: figures,
    plain: times(fiveWrites, false),
    preVote: times(fiveWrites, true),
    others: otherInterpretations.map((reading) => [reading, times(reading, false)]),
  }
  show('thesis', figures)
  show('plain', statisticsOf(row.plain))
  show('pre-vote', statisticsOf(row.preVote))
  for (const [{ meaning }, sorted] of row.others) show(`plain, ${meaning}`, statisticsOf(sorted))
  return row
}

function show(who: string, { median, p99, max }: Statistics): void {
  console.log(`  ${[median, p99, max].map((ms) => Math.round(ms)).join(' / ')}  ${who}`)
}
