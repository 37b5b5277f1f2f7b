import { expect, it } from 'vitest'
import { createChallenge, createHmacAuth } from '../../../../adapters/client/protocol/hmacAuth.ts'
import { createNodeHmacAuth } from '../../../../adapters/client/protocol/nodeHmacAuth.ts'

it('a server accepts the proof of a browser, and no other', async () => {
  const [secret, hello, challenge] = [new Uint8Array(16), createChallenge(), createChallenge()]
  const proof = await createHmacAuth(secret).sign('client', hello, challenge)
  const { verify } = createNodeHmacAuth(secret)
  expect(await verify(proof, 'client', hello, challenge)).toBe(true)
  expect(await verify(proof, 'server', hello, challenge)).toBe(false)
  expect(await verify(proof.subarray(1), 'client', hello, challenge)).toBe(false)
})
