import { FORM } from './format.ts'
import type { Heads } from './heads.ts'

/** The latest name for each hash. V8 adds a field much faster under a string that it has seen before. */
const names = Array.from({ length: 1024 }, () => '')

/** Reads the next value if it is a short text in ASCII, as most names of fields are. Otherwise it reads nothing. */
export function readShortName(heads: Heads): string | undefined {
  const { bytes } = heads
  const start = heads.at + 1
  const size = bytes[heads.at]! - FORM.text
  if (!(size >= 0 && size < 32 && start + size <= heads.end)) return undefined
  let hash = 0
  for (let at = start; at < start + size; at++) {
    if (bytes[at]! > 0x7f) return undefined
    hash = (31 * hash + bytes[at]!) & (names.length - 1)
  }
  heads.at = start + size
  if (!isAt(names[hash]!, bytes, start, size)) {
    names[hash] = String.fromCharCode(...bytes.subarray(start, start + size))
  }
  return names[hash]
}

function isAt(name: string, bytes: Uint8Array, start: number, size: number): boolean {
  if (name.length !== size) return false
  for (let i = 0; i < size; i++) if (name.charCodeAt(i) !== bytes[start + i]) return false
  return true
}
