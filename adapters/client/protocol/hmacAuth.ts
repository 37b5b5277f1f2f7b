type Role = 'client' | 'server'

/** Proves to the other end that this one knows the secret, and checks the other end's proof. */
export interface HmacAuth {
  readonly sign: (role: Role, hello: Uint8Array, challenge: Uint8Array) => Promise<Uint8Array>
  readonly verify: (
    proof: Uint8Array,
    role: Role,
    hello: Uint8Array,
    challenge: Uint8Array,
  ) => Promise<boolean>
}

/** A client only signs: it knows which proof the server has to give. */
export type Signer = Pick<HmacAuth, 'sign'>

export const CHALLENGE_BYTES = 32

/** Random bytes that the client has to sign. The server signs those in the client's hello. */
export const createChallenge = (): Uint8Array =>
  crypto.getRandomValues(new Uint8Array(CHALLENGE_BYTES))

/**
 * HMAC-SHA256 with the secret as key, over the role, the challenge and the whole hello. The secret itself is
 * never sent.
 */
export function createHmacAuth(secret: Uint8Array<ArrayBuffer>): Signer {
  const hmac = { name: 'HMAC', hash: 'SHA-256' }
  let key: ReturnType<typeof crypto.subtle.importKey> | undefined
  const importedKey = () => (key ??= crypto.subtle.importKey('raw', secret, hmac, false, ['sign']))
  return {
    sign: async (...what) =>
      new Uint8Array(await crypto.subtle.sign('HMAC', await importedKey(), signedPayload(...what))),
  }
}

export function signedPayload(
  role: Role,
  hello: Uint8Array,
  challenge: Uint8Array,
): Uint8Array<ArrayBuffer> {
  const label = new TextEncoder().encode(`rxraft/1 ${role}`)
  return Uint8Array.from([...label, ...challenge, ...hello])
}

/** Bytes as hex digits, as they stand in a hello. */
export const toHex = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
