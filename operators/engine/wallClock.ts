import { awaitsLastTime, timeAfter } from '../../lib/protocol/additions/levels/stamping.ts'
import type { Event } from '../../lib/protocol/events.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { Millis } from '../../lib/protocol/types.ts'
import type { EngineSettings } from '../../lib/options/settings.ts'

/** Puts a reading of time and chance before the events of a turn in which a leader may write a stamp. */
export function withClock(
  state: State,
  events: readonly Event[],
  { now, drawSeed }: EngineSettings,
  lastTime: () => Millis,
): readonly Event[] {
  const { config, log, role } = state
  if (config.machine?.hasClock !== true || role.type === 'follower') return events
  if (log.lastIndex > 0 && !events.some(hasProposals) && !awaitsLastTime(state)) return events
  const time = Math.floor(now())
  if (!(time >= 0 && time < 1e15)) {
    throw new TypeError(`the option now returned ${time}: expected milliseconds since 1970`)
  }
  const stamp = { now: timeAfter(lastTime(), time), seed: drawSeed() }
  return [{ type: 'clock', at: events[0]!.at, stamp }, ...events]
}

const hasProposals = (event: Event): boolean =>
  event.type === 'proposed' ||
  (event.type === 'received' && event.envelope.message.type === 'forward')
