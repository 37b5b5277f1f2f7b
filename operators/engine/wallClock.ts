import type { Event } from '../../lib/events.ts'
import type { State } from '../../lib/state.ts'
import type { EngineSettings } from '../options/settings.ts'

/** Puts a reading of time and chance before the events of a turn in which a leader may write a stamp. */
export function withClock(
  { config, log, role }: State,
  events: readonly Event[],
  { now, drawSeed }: EngineSettings,
): readonly Event[] {
  if (config.machine?.hasClock !== true || role.type === 'follower') return events
  if (log.lastIndex > 0 && !events.some(hasProposals)) return events
  const time = Math.floor(now())
  if (!(time >= 0 && time < 1e15)) {
    throw new TypeError(`the option now returned ${time}: expected milliseconds since 1970`)
  }
  return [{ type: 'clock', at: events[0]!.at, stamp: { now: time, seed: drawSeed() } }, ...events]
}

const hasProposals = (event: Event): boolean =>
  event.type === 'proposed' ||
  (event.type === 'received' && event.envelope.message.type === 'forward')
