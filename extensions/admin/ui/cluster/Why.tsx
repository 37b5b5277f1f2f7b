import type { ComponentChildren } from 'preact'
import type { ClusterView, ElectionView, RemediesView, WriteView } from '../../overview/view.ts'
import { shortId } from '../../overview/view/format.ts'

/** A step that ends this many times later than the answer fades out. */
const MAX_OVERHANG = 2

/** What to do during an outage, the votes during an election, and else the time of a write. */
export function Why({
  view: { remedies, election, write, leader },
}: {
  readonly view: ClusterView
}) {
  if (remedies) return panel('What to do', remedies.detail, steps(remedies))
  if (election) return panel(election.headline, election.detail, votes(election))
  if (write) return panel(write.headline, write.detail, times(write))
  return leader
    ? panel(
        'No write measured yet',
        `${shortId(leader.id)} has not reported how long a write takes.`,
      )
    : panel('Votes', 'No server asks for votes yet.')
}

const panel = (headline: string, detail: string, body?: ComponentChildren) => (
  <section>
    <h2>{headline}</h2>
    <p class="second">{detail}</p>
    {body}
  </section>
)

const steps = (remedies: RemediesView) => (
  <ol class="remedies">
    {remedies.steps.map(({ text, command }) => (
      <li>
        {text}
        {command && <code class="command">{command}</code>}
      </li>
    ))}
  </ol>
)

function votes({ votes: all, needed }: ElectionView) {
  let granted = 0
  const rows = all.map(({ id, isGranted = false, text }) => ({
    name: shortId(id),
    from: isGranted ? granted : 0,
    to: isGranted ? ++granted : 0,
    isNeeded: isGranted,
    text,
  }))
  return chart(rows, all.length, 'enough', needed)
}

function times({ steps: rows, committedAfter }: WriteView) {
  const answered = rows.at(-1)!.to
  const end = Math.max(
    ...rows.map(({ to }) => (to > MAX_OVERHANG * answered ? 1.35 * answered : to)),
  )
  return chart(rows, end, 'committed', committedAfter)
}

/** Bars from 0 to `end`, and a named line across them. */
function chart(rows: WriteView['steps'], end: number, goal: string, goalAt: number) {
  const percent = (value: number): string => `${(100 * value) / end}%`
  return (
    <div class="chart">
      <div class="goal" aria-hidden="true">
        <strong style={{ width: percent(goalAt) }}>{goal}</strong>
      </div>
      {rows.map(({ name, from, to, isNeeded, text }) => (
        <p key={name}>
          <span>{name}</span>
          <i
            class={to > end ? 'endless' : isNeeded ? 'needed' : ''}
            style={{ marginLeft: percent(from), width: percent(Math.min(to, end) - from) }}
          />
          <span class="second">{text}</span>
        </p>
      ))}
    </div>
  )
}
