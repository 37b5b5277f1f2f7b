import { formatClock, shortId } from '../../../extensions/admin/overview/view/format.ts'
import type {
  CellView,
  ClusterView,
  MarbleView,
  WriteView,
} from '../../../extensions/admin/overview/view.ts'
import { fit, sentence, span, wrap, type Line, type Span } from '../../terminal.ts'
import { commitBars, serverLine, styleOfTerm } from './marbles.ts'

export interface Size {
  readonly columns: number
  readonly rows: number
}

/** Widths in characters. */
const WIDTH = {
  name: 16,
  behind: 12,
  diskWrite: 12,
  diskUsed: 9,
  memory: 8,
  step: 19,
  bar: 30,
} as const

/** Fewest and most seconds that the diagram shows. */
const SECONDS = { min: 12, max: 60 } as const

const MAX_EVENTS = 5

/** The dashboard as lines of text. A low terminal loses the least important ones, at the end. */
export function frameOf(view: ClusterView, { columns, rows }: Size): readonly Line[] {
  const sections = [
    band(view, columns),
    diagram(view, columns),
    reasons(view, columns),
    events(view),
  ]
  const lines = sections.flatMap((section) => (section.length === 0 ? [] : [...section, []]))
  const totals = [view.cluster, ...view.totals, `served by ${view.servedBy}`].filter(Boolean)
  return [...lines.slice(0, rows - 1), [span(totals.join(' · '), 'faint')]]
}

function band({ health, leader }: ClusterView, columns: number): readonly Line[] {
  const { level, headline, detail, quorum } = health
  const marble = ({ id, isGood, isLeader }: MarbleView): Span =>
    isGood
      ? span(` ● ${shortId(id)}`, isLeader && leader ? styleOfTerm(leader.term) : undefined)
      : span(` ○ ${shortId(id)}`, 'faint')
  const capsule = [span('('), ...quorum.needed.map(marble), span(' )')]
  return [
    [span(headline, level === 'fine' ? 'strong' : level)],
    ...wrap(sentence(detail), columns),
    ...wrap(
      [...capsule, ...quorum.others.map(marble), span(`  ${quorum.caption}`, 'faint')],
      columns,
    ),
  ]
}

function diagram(view: ClusterView, columns: number): readonly Line[] {
  const { servers, commits } = view
  const name = Math.min(WIDTH.name, Math.max(1, ...servers.map(({ id }) => shortId(id).length)))
  const label = Math.max('follows'.length, ...servers.map((it) => it.label.length)) + 2
  const behind = Math.max(WIDTH.behind, ...servers.map((it) => it.behind.text.length + 2))
  const left = name + 1 + label
  const free = columns - left - 2 - behind - WIDTH.diskWrite - WIDTH.diskUsed
  const memory = free - WIDTH.memory < SECONDS.min ? 0 : WIDTH.memory
  const width = Math.max(SECONDS.min, Math.min(SECONDS.max, free - memory))
  const axis = `${fit('', left)}${fit(`${width} s ago`, width - 3)}now`
  return [
    [
      span(fit('Commits', left), 'strong'),
      ...commitBars(view, width),
      span(`  ${commits.headline}`, 'strong'),
    ],
    [
      span(
        `${axis}  ${fit('Behind', behind)}${fit('Disk write', WIDTH.diskWrite)}Disk used${memory ? '  Memory' : ''}`,
        'faint',
      ),
    ],
    ...servers.map((server) => [
      span(`${fit(shortId(server.id), name)} `, 'strong'),
      span(fit(server.label, label)),
      ...serverLine(server, view, width),
      span('  '),
      cell(server.behind, behind),
      cell(server.diskWrite, WIDTH.diskWrite),
      cell(server.diskUsed, WIDTH.diskUsed),
      ...(memory ? [span('  '), cell(server.memoryUsed, memory - 2)] : []),
    ]),
  ]
}

const cell = (view: CellView | undefined, width: number): Span =>
  span(fit(view?.text ?? '', width), view?.level === 'fine' ? undefined : view?.level)

/** What to do during an outage, the votes during an election, and else how long a write takes. */
function reasons({ remedies, election, write }: ClusterView, columns: number): readonly Line[] {
  const heading = (headline: string, detail: string): readonly Line[] =>
    wrap([span(`${headline}  `, 'strong'), span(detail, 'faint')], columns)
  if (remedies !== undefined) {
    const steps = remedies.steps.flatMap(({ text, command }, i) => [
      ...wrap([span(`${i + 1}. ${text}`)], columns),
      ...(command === undefined ? [] : wrap([span(`   ${command}`, 'faint')], columns)),
    ])
    return [...heading('What to do', remedies.detail), ...steps]
  }
  if (election !== undefined) {
    const votes = election.votes.map(({ id, text }) => [span(`${id}  `, 'strong'), span(text)])
    return [...heading(election.headline, election.detail), ...votes]
  }
  return write === undefined ? [] : [...heading(write.headline, write.detail), ...writeBars(write)]
}

function writeBars({ steps }: WriteView): readonly Line[] {
  // Leave a quarter for servers that nobody waits for, however slow they are.
  const whole = (4 / 3) * Math.max(Number.EPSILON, ...steps.map((it) => (it.isNeeded ? it.to : 0)))
  const columnOf = (ms: number): number =>
    Math.round(WIDTH.bar * Math.min(1, Math.max(0, ms / whole)))
  return steps.map(({ name, from, to, isNeeded, text }) => {
    const length = Math.max(1, columnOf(to) - columnOf(from))
    const bar = ' '.repeat(columnOf(from)) + (isNeeded ? '━' : '─').repeat(length)
    return [
      span(fit(name, WIDTH.step)),
      span(fit(bar, WIDTH.bar + 2), isNeeded ? undefined : 'faint'),
      span(text),
    ]
  })
}

function events(view: ClusterView): readonly Line[] {
  const lines = view.events
    .slice(0, MAX_EVENTS)
    .map(({ at, text }) => [span(`${formatClock(at)}  `, 'faint'), ...sentence(text)])
  return lines.length === 0 ? [] : [[span('What happened', 'strong')], ...lines]
}
