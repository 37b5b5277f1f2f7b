// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { DiskLost, InvariantError } from '../../lib/protocol/errors.ts'
import type { Message } from '../../lib/protocol/messages.ts'
import {
  candidate,
  follower,
  leader,
  precandidate,
  type Server,
} from '../lib/protocol/harness/server.ts'
import { past, turns } from './turns.ts'
import { runsOf } from '../support/searches.ts'

const roles: Readonly<Record<string, () => Server>> = {
  follower: () => follower(past),
  precandidate: () => precandidate(past),
  candidate: () => candidate(past),
  leader: () => leader(past),
}

/** Errors that prove a violation of safety. A server must stop then. */
const CONTRADICTION = /both lead in term|is committed and would be replaced/

/** Sends a message to a server and returns its error. The disk completes saves from time to time. */
function deliver(server: Server, from: string, message: Message): unknown {
  try {
    server.receive(from, message)
    if (server.disk.pending.length > 2) server.saveAll()
    return undefined
  } catch (error) {
    return error
  }
}

describe('a server under random messages', () => {
  it.each(Object.entries(roles))(
    'a %s survives any messages, except those that prove a violation of safety [F58]',
    (_, make) => {
      fc.assert(
        fc.property(turns, (messages) => {
          const server = make()
          for (const { from, message, wait } of messages) {
            const { term, commitIndex } = server.state
            server.now += wait
            const thrown = deliver(server, from, message)
            if (thrown !== undefined) {
              if (thrown instanceof DiskLost) return
              expect(thrown).toBeInstanceOf(InvariantError)
              expect((thrown as Error).message).toMatch(CONTRADICTION)
              return
            }
            expect(server.state.term).toBeGreaterThanOrEqual(term)
            expect(server.state.commitIndex).toBeGreaterThanOrEqual(commitIndex)
            expect(server.state.commitIndex).toBeLessThanOrEqual(server.state.log.lastIndex)
          }
        }),
        { numRuns: runsOf(1_000) },
      )
    },
  )
})
