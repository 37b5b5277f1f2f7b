import type { Identity } from '../../../lib/protocol/types.ts'
import { malformed, type Malformed } from '../../net/frame.ts'
import { decodeText, encodeText } from '../../net/hello.ts'

/** 16 bytes as hex digits. */
const ID = /^[0-9a-f]{32}$/

/** Why an identity cannot be sent, or `undefined` if it can. */
export function unsendableIdentity({ id, isConfirmed }: Identity): string | undefined {
  if (id === undefined)
    return isConfirmed ? 'an identity is confirmed before there is one' : undefined
  return ID.test(id) ? undefined : 'the identity is not 32 hex digits'
}

export const isSameIdentity = (one: Identity, other: Identity | undefined): boolean =>
  one === other || (one.id === other?.id && one.isConfirmed === other?.isConfirmed)

/** A flag that says whether the id is confirmed, and the id as a text, empty if there is none yet. */
export function encodeIdentity({ id = '', isConfirmed }: Identity): Uint8Array {
  return Uint8Array.of(isConfirmed ? 1 : 0, ...encodeText(id))
}

/** Never throws: returns `Malformed` for wrong bytes. */
export function decodeIdentity(head: Uint8Array): Identity | Malformed {
  const [flag = 2, length = 0] = head
  const text = head.length === 2 + length ? decodeText(head.subarray(2)) : undefined
  if (flag > 1 || text === undefined) return malformed('identity: expected a flag and a text')
  const identity = { id: text === '' ? undefined : text, isConfirmed: flag === 1 }
  const fault = unsendableIdentity(identity)
  return fault === undefined ? identity : malformed(`identity: ${fault}`)
}
