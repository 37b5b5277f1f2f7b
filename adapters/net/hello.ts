import { readU53, writeU64 } from '../../lib/protocol/support/integers.ts'
import { malformed, type Malformed } from './frame.ts'

/** How each end introduces itself. The end that dialled begins. */
export interface Hello {
  readonly cluster: string
  readonly from: string
  /** The id that it expects the other end to have. */
  readonly to: string
  /** Differs for each start of a server, and for two servers with the same id. */
  readonly incarnation: string
}

const FIELDS = ['cluster', 'from', 'to', 'incarnation'] as const
const MAX_BYTES = 255

/** Four texts, each after its length. */
export function encodeHello(hello: Hello): Uint8Array {
  return new Uint8Array(
    FIELDS.reduce<number[]>((all, name) => all.concat(encodeText(hello[name])), []),
  )
}

/** UTF-8 of up to 255 bytes, after its length in one byte. */
export function encodeText(text: string): number[] {
  const bytes = new TextEncoder().encode(text)
  return [bytes.length, ...bytes]
}

/** Never throws: returns `Malformed` for wrong bytes. */
export function decodeHello(head: Uint8Array): Hello | Malformed {
  const texts: string[] = []
  let at = 0
  for (const name of FIELDS) {
    const end = at + 1 + (head[at] ?? MAX_BYTES)
    const text = end <= head.length ? decodeText(head.subarray(at + 1, end)) : undefined
    if (text === undefined) return malformed(`hello: ${name} is not a text of its length`)
    texts.push(text)
    at = end
  }
  if (at !== head.length) return malformed(`hello: ${head.length - at} bytes too many`)
  const [cluster, from, to, incarnation] = texts as [string, string, string, string]
  return { cluster, from, to, incarnation }
}

/** Decodes UTF-8. Returns `undefined` for other bytes. */
export function decodeText(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return undefined
  }
}

/** Whether a hello can carry the text: 1 to 255 bytes that decode to the same text. */
export function isText(text: string): boolean {
  const bytes = new TextEncoder().encode(text)
  return bytes.length > 0 && bytes.length <= MAX_BYTES && decodeText(bytes) === text
}

/** The integer in frames of type `open`, `ping` and `pong`. */
export function encodeNumber(value: number): Uint8Array {
  const head = new Uint8Array(8)
  writeU64(head, 0, value)
  return head
}

/** The integer, or -1 for wrong bytes. */
export function decodeNumber(head: Uint8Array): number {
  return head.length === 8 ? readU53(head, 0) : -1
}
