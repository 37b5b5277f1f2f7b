// @module-tag search
import fc from 'fast-check'
import { expect, it } from 'vitest'
import {
  SESSION_HEADER_BYTES,
  RequestReader,
  SessionExpired,
  writeSessionLimits,
  writeRequest,
} from '../../../../lib/protocol/requests/sessions.ts'

const integer = fc.nat(Number.MAX_SAFE_INTEGER)

it('a request is decoded from any offset of a buffer', () => {
  const request = fc.record({
    session: fc.record({
      index: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
      term: integer,
    }),
    sequence: integer,
    lowest: integer,
  })
  fc.assert(
    fc.property(request, fc.uint8Array({ maxLength: 9 }), fc.nat(5), (its, command, at) => {
      const bytes = new Uint8Array(at + SESSION_HEADER_BYTES + command.length)
      writeRequest(bytes, at, its)
      bytes.set(command, at + SESSION_HEADER_BYTES)
      expect(new RequestReader().read(bytes, at, bytes.length)).toEqual(its)
    }),
  )
})

it('the entry that opens a session is decoded as it was encoded', () => {
  fc.assert(
    fc.property(integer, integer, integer, (sessions, results, entries) => {
      const bytes = new Uint8Array(SESSION_HEADER_BYTES)
      writeSessionLimits(bytes, 0, { sessions, results, entries })
      const limits = { sessions, results, entries }
      expect(new RequestReader().read(bytes, 0, bytes.length)).toEqual(limits)
    }),
  )
})

it('the header of a request is four integers of 8 bytes, little endian', () => {
  const bytes = new Uint8Array(SESSION_HEADER_BYTES)
  writeRequest(bytes, 0, { session: { index: 258, term: 3 }, sequence: 4, lowest: 2 ** 40 })
  expect([...bytes]).toEqual([
    2, 1, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0,
  ])
})

it('bytes that are shorter than a header are no request', () => {
  const bytes = new Uint8Array(SESSION_HEADER_BYTES + 1)
  expect(new RequestReader().read(bytes, 2, bytes.length)).toBeUndefined()
  expect(new RequestReader().read(bytes, 0, SESSION_HEADER_BYTES - 1)).toBeUndefined()
})

it('a request of an expired session may be retried if it cannot have taken effect', () => {
  expect(new SessionExpired(7, 'none')).toMatchObject({
    code: 'session-expired',
    retryable: true,
    outcome: 'none',
    session: 7,
    message: 'session 7 has expired: the command did not take effect',
  })
  expect(new SessionExpired(7, 'unknown')).toMatchObject({ retryable: false, outcome: 'unknown' })
})
