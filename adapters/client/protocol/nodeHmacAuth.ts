import { createHmac, timingSafeEqual } from 'node:crypto'
import { signedPayload, type HmacAuth } from './hmacAuth.ts'

/** The same proofs as `createHmacAuth`. On Node.js, `crypto.subtle` would wait for the thread pool. */
export function createNodeHmacAuth(secret: Uint8Array): HmacAuth {
  const proofOf = (...what: Parameters<HmacAuth['sign']>): Uint8Array =>
    createHmac('sha256', secret)
      .update(signedPayload(...what))
      .digest()
  return {
    sign: (...what) => Promise.resolve(proofOf(...what)),
    verify: (proof, ...what) => {
      const expected = proofOf(...what)
      return Promise.resolve(proof.length === expected.length && timingSafeEqual(proof, expected))
    },
  }
}
