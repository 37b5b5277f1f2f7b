import {
  MAX_COUNT,
  noop,
  pack,
  skip,
  withhold,
  type Batch,
} from '../../../../lib/protocol/batch.ts'
import { initialConfiguration } from '../../../../lib/protocol/members.ts'
import type { Append, Message } from '../../../../lib/protocol/messages.ts'

/** Valid messages of every type, with numbers near `base`. */
export function sampleMessages(base: number): Message[] {
  const [term, index, ticket, round] = [base + 1, base + 2, base + 3, base + 4]
  const flag = base % 2 === 0
  const bytes = pack([Uint8Array.from({ length: 256 }, (_, i) => i), new Uint8Array(0)])
  const commands: Batch = { index: index + 2, term, kind: 'command', count: 2, bytes }
  const batches: Batch[] = [
    noop(index + 1, base),
    commands,
    { ...commands, index: index + 4, kind: 'request' },
    withhold({ ...commands, index: index + 6 }),
    skip(index + 8, term, MAX_COUNT),
  ]
  const members = initialConfiguration(['a', 'b', 'é'], { b: 'there:1' }, ['b'])
  const forward = { term, channel: base + 5, sequence: base + 6 }
  const chunk = { offset: base, bytes, isLast: flag, checksum: 2 ** 32 - 1 }
  return [
    { type: 'requestVote', term, pre: flag, handedOver: !flag, lastIndex: index, lastTerm: base },
    { type: 'vote', term, pre: flag, granted: !flag },
    { type: 'append', term, prevIndex: index, prevTerm: base, batches, commit: base },
    { type: 'append', term, prevIndex: 0, prevTerm: 0, batches: [], commit: 0 },
    { type: 'appended', term, match: index },
    { type: 'rejected', term, prevIndex: index, hintIndex: base, hintTerm: base },
    { type: 'heartbeat', term, commit: index, commitTerm: base, round },
    { type: 'heartbeatReply', term, round },
    { type: 'readIndex', term, ticket },
    { type: 'readIndexReply', term, ticket, index },
    { type: 'install', term, index, indexTerm: base, members, ...chunk },
    { type: 'installed', term, index, end: base },
    { type: 'timeoutNow', term },
    { type: 'fingerprint', term, index, value: `"${base}~` },
    { type: 'forward', ...forward, lowest: base, isRequest: flag, count: 2, bytes },
    { type: 'forwarded', ...forward, index },
    { type: 'declined', ...forward, isShortOfSpace: flag, isLeaving: false },
    { type: 'roundTrip', term, ms: base },
    { type: 'full', term },
  ]
}

/** An append with one batch of `count` entries of `size` bytes. */
export function bigAppend(count: number, size: number, index = 1): Append {
  const payloads = Array.from({ length: count }, (_, i) => new Uint8Array(size).fill(i + index))
  const batch: Batch = { index, term: 2, kind: 'command', count, bytes: pack(payloads) }
  const prevTerm = index === 1 ? 0 : 2
  return { type: 'append', term: 2, prevIndex: index - 1, prevTerm, batches: [batch], commit: 0 }
}
