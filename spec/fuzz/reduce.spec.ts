// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { decode, headLength, validateOutgoing, writeHead } from '../../adapters/transport/codec.ts'
import type { Malformed } from '../../adapters/net/frame.ts'
import { DiskLost, InvariantError } from '../../lib/protocol/errors.ts'
import type { Message } from '../../lib/protocol/messages.ts'
import { follower, leader } from '../lib/protocol/harness/server.ts'
import { anything } from './anything.ts'
import { past, turns } from './turns.ts'
import { runsOf } from '../support/searches.ts'

describe('a server under random messages', () => {
  it('a server drops and counts messages from itself, from unknown servers, and for other servers [F58]', () => {
    fc.assert(
      fc.property(anything, fc.constantFrom('a', 'stranger', ''), (message, from) => {
        // Candidates and leaders may belong to a configuration that this server does not know yet (§6).
        fc.pre(
          from === 'a' || !['requestVote', 'append', 'heartbeat', 'install'].includes(message.type),
        )
        const server = follower(past)
        const before = server.state
        const step = server.receive(from, message)
        expect(step).toMatchObject({ send: [], save: undefined })
        expect(server.state).toEqual({ ...before, invalidMessages: before.invalidMessages + 1 })
      }),
    )
  })

  it('a server never sends a message that a peer would refuse, whatever it received [F58]', () => {
    fc.assert(
      fc.property(turns, (messages) => {
        const server = leader(past)
        for (const { from, message } of messages) {
          const below = server.state.term < 2 ** 52 && message.term < 2 ** 52
          if (!below) return
          try {
            for (const envelope of server.receive(from, message).send) {
              expect(validateOutgoing(envelope.message)).toBeUndefined()
            }
          } catch (error) {
            if (error instanceof InvariantError || error instanceof DiskLost) return
            throw error
          }
        }
      }),
      { numRuns: runsOf(1_000) },
    )
  })
})

describe('messages that pass the codec', () => {
  const encoded = (message: Message): Message | Malformed => {
    const head = new Uint8Array(headLength(message))
    writeHead(message, head, 0)
    const batches = message.type === 'append' ? message.batches : []
    const bodies = message.type === 'forward' ? [message] : batches
    return decode(head, Uint8Array.from(Buffer.concat(bodies.map(({ bytes }) => bytes))))
  }

  it('a decoded message encodes to the same fields, whatever they are [F58]', () => {
    fc.assert(
      fc.property(anything, (message) => {
        const arrived = encoded(message)
        const isLegal = validateOutgoing(message) === undefined
        expect(arrived.type === 'malformed').toBe(!isLegal)
        if (isLegal) expect(arrived).toEqual(message)
      }),
      { numRuns: runsOf(2_000) },
    )
  })
})
