// @module-tag search
import { crc32 } from 'node:zlib'
import fc from 'fast-check'
import { ConfigError } from 'rxraft'
import {
  decodeEnvelope,
  encodeEnvelope,
  initialState,
  nextTimeout,
  reduce,
  type Envelope,
  type Event,
  type State,
} from 'rxraft/core'
import { describe, expect, it, vi } from 'vitest'
import { writeU32 } from '../../lib/protocol/support/integers.ts'
import { anyMessage } from './transport/messages.ts'

const members = ['a', 'b', 'c']
const emptyDisk: Event = { type: 'restored', at: 0, term: 0, vote: undefined, batches: [] }

const started = (id: string, priorities = {}): State =>
  reduce(initialState({ id, members, priorities, random: () => 0.5 }), [emptyDisk]).state

/** Delivers saves and messages at once, until `a` has won its first election. */
function elected(): State {
  const states = new Map(members.map((id) => [id, started(id)]))
  const timeout = nextTimeout(states.get('a')!, 0)!
  const { at } = timeout
  const events: [string, Event][] = [['a', timeout]]
  for (const [id, event] of events) {
    const { state, save, send } = reduce(states.get(id)!, [event])
    states.set(id, state)
    if (save) events.push([id, { ...save, type: 'saved', at }])
    for (const envelope of send) events.push([envelope.to, { type: 'received', at, envelope }])
  }
  return states.get('a')!
}

describe('rxraft/core', () => {
  it('the example replicates on three servers, and goes on without its first leader', async () => {
    const log = vi.spyOn(console, 'log').mockImplementation(() => {})
    await import('../../examples/core.ts')
    const lines = log.mock.calls.join('\n')
    log.mockRestore()
    expect(lines).toMatch(/leads in term 1[^]*leads in term 2(\n. has applied: hello world){2}$/)
  })

  it('an invalid option is refused as by raft()', () => {
    expect(() => initialState({ id: 'x', members })).toThrow(ConfigError)
  })

  it('messages carry the identity, so the cluster confirms it', () => {
    expect(elected().cluster.identity.isConfirmed).toBe(true)
  })

  it('election timeouts differ between servers, and are later at a lower priority', () => {
    const times = members.map((id) => nextTimeout(started(id), 0)!.at)
    expect(new Set(times.filter((at) => at >= 150 && at < 300)).size).toBe(3)
    expect(nextTimeout(started('a', { b: 5 }), 0)!.at).toBeGreaterThanOrEqual(300)
    expect(nextTimeout(initialState({ id: 'a', members }), 0)).toBeUndefined()
  })

  it('a leader without replies sends heartbeats, steps down, and campaigns again and again', () => {
    let [state, now] = [elected(), 0]
    const timeouts = Array.from({ length: 10 }, () => {
      const timeout = nextTimeout(state, now)!
      state = reduce(state, [timeout]).state
      now = timeout.at
      return timeout
    })
    expect(timeouts.map(({ type }) => type[0]).join('')).toMatch(/^h{5,6}qe+$/)
    expect(now - timeouts.at(-2)!.at).toBeGreaterThanOrEqual(150)
  })
})

describe('the codec of envelopes', () => {
  const identities = fc.constantFrom(
    {},
    { identity: { id: undefined, isConfirmed: false } },
    { identity: { id: '1f'.repeat(16), isConfirmed: true } },
  )
  const envelopes = fc
    .tuple(anyMessage, identities)
    .map(([message, rest]): Envelope => ({ from: 'ä', to: 'b', message, ...rest }))
  const runs = { numRuns: 300 }

  it('every envelope arrives equal, also as a Buffer or an ArrayBuffer', () => {
    fc.assert(
      fc.property(envelopes, (envelope) => {
        const bytes = encodeEnvelope(envelope)
        expect(decodeEnvelope(Buffer.from(bytes))).toEqual(envelope)
        expect(decodeEnvelope(bytes.slice().buffer)).toEqual(envelope)
      }),
      runs,
    )
  })

  it('damaged bytes are malformed, and never throw even with a matching checksum', () => {
    fc.assert(
      fc.property(envelopes, fc.nat(), fc.nat(7), (envelope, place, bit) => {
        const bytes = encodeEnvelope(envelope)
        const at = place % bytes.length
        expect(decodeEnvelope(bytes.subarray(0, at))).toHaveProperty('reason')
        bytes[at]! ^= 1 << bit
        expect(decodeEnvelope(bytes)).toHaveProperty('reason')
        writeU32(bytes, 0, crc32(bytes.subarray(4)))
        const decoded = decodeEnvelope(bytes)
        if ('message' in decoded) expect(encodeEnvelope(decoded)).toEqual(bytes)
      }),
      runs,
    )
    expect(decodeEnvelope('text' as never)).toHaveProperty('reason')
  })

  it('an invalid message is not encoded', () => {
    const message = { type: 'timeoutNow', term: -1 } as const
    expect(() => encodeEnvelope({ from: 'a', to: 'b', message })).toThrow('term is -1')
  })
})
