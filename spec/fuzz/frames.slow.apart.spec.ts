// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { decodeIdentity, encodeIdentity } from '../../adapters/transport/tcp/clusterIdentity.ts'
import { decodeHello, decodeNumber, decodeText, encodeHello } from '../../adapters/net/hello.ts'
import { damage, damaged } from './anything.ts'
import { runsOf } from '../support/searches.ts'

it('random bytes as an identity are decoded or refused, without an unexpected error [F55] [F57]', () => {
  const id = fc.option(fc.stringMatching(/^[0-9a-f]{32}$/), { nil: undefined })
  const bytes = fc.oneof(
    fc.uint8Array({ maxLength: 40 }),
    fc
      .tuple(id, fc.boolean(), damage)
      .map(([id, isConfirmed, harm]) => damaged(encodeIdentity({ id, isConfirmed }), harm)),
  )
  fc.assert(
    fc.property(bytes, (head) => {
      const decoded = decodeIdentity(head)
      if ('type' in decoded) expect(decoded.reason).toMatch(/^identity: /)
      else expect(encodeIdentity(decoded)).toEqual(new Uint8Array(head))
    }),
    { numRuns: runsOf(2_000) },
  )
})

describe('a hello from an unknown sender', () => {
  const text = fc.string({ unit: 'grapheme', minLength: 1, maxLength: 30 })
  const hello = fc.record({ cluster: text, from: text, to: text, incarnation: text })

  it('random bytes as a hello are decoded or refused, without an unexpected error [F55] [F57]', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 1100 }), (bytes) => {
        const decoded = decodeHello(bytes)
        if ('type' in decoded) expect(decoded.reason).toMatch(/^hello: /)
        else expect(encodeHello(decoded)).toEqual(bytes)
        expect(decodeNumber(bytes)).toBeGreaterThanOrEqual(-1)
        expect(['string', 'undefined']).toContain(typeof decodeText(bytes))
      }),
      { numRuns: runsOf(2_000) },
    )
  })

  it('a damaged hello is decoded completely, or refused [F55]', () => {
    fc.assert(
      fc.property(hello, damage, (identity, harm) => {
        const wire = encodeHello(identity)
        expect(decodeHello(wire)).toEqual(identity)
        const bytes = damaged(wire, harm)
        const decoded = decodeHello(bytes)
        if (!('type' in decoded)) expect(encodeHello(decoded)).toEqual(bytes)
      }),
      { numRuns: runsOf(2_000) },
    )
  })
})
