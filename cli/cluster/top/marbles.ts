import type { ClusterView, ServerView } from '../../../extensions/admin/overview/view.ts'
import { fit, span, type Line, type Style } from '../../terminal.ts'

// Each character is one second, and the last one is now.

const BARS = '▁▂▃▄▅▆▇█'

const MARKS = { lost: '✕', stopped: '|', started: '|', snapshot: '◇' } as const

/** A second without commits, and one with commits. */
const STROKES = { leader: '━●', voter: '─•', leaving: '─•', witness: '══', learner: '┄•' } as const

export const styleOfTerm = (term: number): Style =>
  (['term0', 'term1', 'term2'] as const)[term % 3]!

const secondOf = (at: number): number => Math.floor(at / 1_000)

const lastSeconds = ({ at }: ClusterView, width: number): number[] =>
  Array.from({ length: width }, (_, i) => secondOf(at) - width + 1 + i)

const commitsBySecond = ({ commits }: ClusterView) =>
  new Map(commits.seconds.map((it) => [secondOf(it.at), it]))

/** One bar for the commits of each second. */
export function commitBars(view: ClusterView, width: number): Line {
  const bySecond = commitsBySecond(view)
  const shown = lastSeconds(view, width).map((second) => bySecond.get(second))
  const most = Math.max(1, ...shown.map((it) => it?.count ?? 0))
  return shown.map((it) =>
    it === undefined || it.count === 0
      ? span(' ')
      : span(BARS[Math.ceil((BARS.length * it.count) / most) - 1]!, styleOfTerm(it.term)),
  )
}

/** A server's line of the marble diagram. */
export function serverLine(
  { line, kind, joining }: ServerView,
  view: ClusterView,
  width: number,
): Line {
  if (joining !== undefined) return [span(fit(joining.text, width))]
  const bySecond = commitsBySecond(view)
  return lastSeconds(view, width).map((second) => {
    const mark = line.marks.findLast(({ at }) => secondOf(at) === second)
    if (mark) return span(MARKS[mark.type], mark.type === 'lost' ? 'outage' : undefined)
    const during = line.spans.findLast(
      ({ from, to }) => secondOf(from) <= second && second <= secondOf(to),
    )
    if (during === undefined) return span(' ')
    if (during.role === 'leaderless') return span('╌', 'faint')
    if (second > secondOf(line.appliedUntil)) return span('·', 'faint')
    const strokes = STROKES[during.role === 'leader' ? 'leader' : kind]
    return span(strokes[bySecond.has(second) ? 1 : 0]!, styleOfTerm(during.term))
  })
}
