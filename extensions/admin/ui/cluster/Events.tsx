import { useState } from 'preact/hooks'
import type { ClusterView } from '../../overview/view.ts'
import { formatClock } from '../../overview/view/format.ts'
import { Words } from '../Words.tsx'

const NEWEST = 5
const DAY = 86_400_000

export function Events({ view: { events, at: now } }: { readonly view: ClusterView }) {
  const [isAll, setAll] = useState(false)
  return (
    <section class="happened">
      <h2>What happened</h2>
      {events.length > NEWEST && (
        <button class="link" aria-expanded={isAll} onClick={() => setAll(!isAll)}>
          {isAll ? 'Show fewer' : `Show all ${events.length}`}
        </button>
      )}
      <ol>
        {(isAll ? events : events.slice(0, NEWEST)).map(({ at, name, text }) => (
          <li title={name}>
            <span class="second">{formatTime(at, now)}</span>
            <span>
              <Words of={text} />
            </span>
          </li>
        ))}
      </ol>
    </section>
  )
}

/** Such as `12:07:06`, `Mon 08:14` or `Jan 02`. */
function formatTime(at: number, now: number): string {
  const date = new Date(at).toDateString()
  if (now - at < DAY) return formatClock(at)
  return now - at < 6 * DAY ? date.slice(0, 4) + formatClock(at).slice(0, 5) : date.slice(4, 10)
}
