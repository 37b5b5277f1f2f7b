import type { Event } from '../../../../lib/protocol/events.ts'
import type { Envelope } from '../../../../lib/protocol/messages.ts'
import type { Step } from '../../../../lib/protocol/turn.ts'

/** Messages that a server received in one turn. */
export function receivedMessages({ events }: Step): readonly Envelope[] {
  const [only] = events
  if (events.length === 1) return only!.type === 'received' ? [only.envelope] : NOTHING
  return events.filter(isReceived).map(({ envelope }) => envelope)
}

const NOTHING: readonly Envelope[] = []

const isReceived = (event: Event): event is Extract<Event, { type: 'received' }> =>
  event.type === 'received'
