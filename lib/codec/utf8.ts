/** The two kinds of text that msgpackr changes: with U+FEFF at the start, and with half of a surrogate pair. */

export const hasLoneSurrogate: (text: string) => boolean =
  'isWellFormed' in String.prototype
    ? (text) => !(text as unknown as { isWellFormed(): boolean }).isWellFormed()
    : (text) => /\p{Surrogate}/u.test(text)

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

const isSurrogateAt = (bytes: Uint8Array, at: number): boolean =>
  bytes[at] === 0xed && bytes[at + 1]! >> 5 === 5

/** Whether msgpackr reads these bytes rightly. */
export function isOrdinaryText(
  bytes: Uint8Array,
  start: number,
  end: number,
  keepsHalves: boolean,
): boolean {
  if (bytes[start] === 0xef && bytes[start + 1] === 0xbb) return false
  // In a long text, a search by the platform is much faster than the loop.
  if (!keepsHalves || (end - start > 64 && !bytes.subarray(start, end).includes(0xed))) return true
  for (let at = start; at < end; at++) if (isSurrogateAt(bytes, at)) return false
  return true
}

/** Writes half of a surrogate pair as if it were a character. */
export function encodeText(text: string): Uint8Array {
  const bytes = new Uint8Array(3 * text.length)
  let at = 0
  for (const [i, part] of text.split(/(\p{Surrogate})/u).entries()) {
    at += encoder.encodeInto(part, bytes.subarray(at)).written
    const unit = part.charCodeAt(0)
    if (i % 2 === 1) bytes.set([0xed, 0x80 | ((unit >> 6) & 63), 0x80 | (unit & 63)], at - 3)
  }
  return bytes.subarray(0, at)
}

export function decodeText(bytes: Uint8Array, keepsHalves: boolean): string {
  let text = ''
  let from = 0
  for (let at = 0; keepsHalves && at + 2 < bytes.length; at++) {
    if (!isSurrogateAt(bytes, at)) continue
    const unit = 0xd000 | ((bytes[at + 1]! & 63) << 6) | (bytes[at + 2]! & 63)
    text += decoder.decode(bytes.subarray(from, at)) + String.fromCharCode(unit)
    from = at + 3
  }
  return text + decoder.decode(bytes.subarray(from))
}
