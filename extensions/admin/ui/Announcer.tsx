import { useRef } from 'preact/hooks'
import type { Health } from '../overview/view.ts'

/** Milliseconds between two headlines that a screen reader reads. */
const INTERVAL = 5_000

/** Reads new headlines aloud. An outage interrupts the reader. */
export function Announcer({ health }: { readonly health: Health }) {
  const read = useRef({ ...health, at: -Infinity })
  const at = performance.now()
  if (health.headline !== read.current.headline && at - read.current.at >= INTERVAL) {
    read.current = { ...health, at }
  }
  const { level, headline } = read.current
  const text = read.current.at < 0 ? '' : headline
  return (
    <div class="spoken">
      <p aria-live="polite">{level !== 'outage' && text}</p>
      <p aria-live="assertive">{level === 'outage' && text}</p>
    </div>
  )
}
