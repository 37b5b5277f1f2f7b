import { heapBytes } from '../../support/memory.ts'

const FIRST_SLOTS = 256
const SLOT_BYTES = 8
/** The memory of a string without its characters. */
const TEXT_BYTES = 16

/** The slots take at most one part in this many of the heap, and so do the texts that only they may keep alive. */
const HEAP_SHARE = 64
const MAX_BYTES = 32 * 2 ** 20

/**
 * Gives equal texts one string again, as a running state has for a status, a name or an id. It is a cache with two slots
 * for each hash, because a `Map` takes five times the memory, and V8's own table of strings lengthens every collection.
 */
export class SharedTexts {
  #slots = emptySlots(FIRST_SLOTS)
  #count = 0
  /** Of the new texts in the present piece. */
  #pieceBytes = 0
  /** Of the texts that the state may have dropped. */
  #looseBytes = 0
  #room: number | undefined

  share(text: string): string {
    // V8 has only one string for each of these.
    if (text.length <= 1) return text
    const slots = this.#slots
    const at = slotOf(text, slots)
    if (slots[at] === text) return slots[at]
    if (slots[at + 1] === text) return slots[at + 1]!
    put(slots, at, text)
    this.#pieceBytes += TEXT_BYTES + text.length
    if (++this.#count > slots.length / 2 && this.#fits(2 * SLOT_BYTES * slots.length)) this.#grow()
    return text
  }

  /** A table keeps all texts of its rows. A `restore` hook may keep none, as one that parses JSON does. */
  endPiece(isKept: boolean): void {
    if (!isKept) this.#looseBytes += this.#pieceBytes
    this.#pieceBytes = 0
    if (this.#fits(this.#looseBytes)) return
    this.#slots.fill('')
    this.#count = this.#looseBytes = 0
  }

  #fits(bytes: number): boolean {
    // A small state need not ask for the heap.
    if (bytes <= 64 * 1024) return true
    return bytes <= (this.#room ??= Math.min(MAX_BYTES, heapBytes() / HEAP_SHARE))
  }

  #grow(): void {
    const slots = emptySlots(2 * this.#slots.length)
    for (const text of this.#slots) if (text !== '') put(slots, slotOf(text, slots), text)
    this.#slots = slots
  }
}

const emptySlots = (count: number): string[] => new Array<string>(count).fill('')

const slotOf = (text: string, slots: readonly string[]): number => hashOf(text) & (slots.length - 2)

function put(slots: string[], at: number, text: string): void {
  slots[at + 1] = slots[at]!
  slots[at] = text
}

/** FNV-1a, with its high bits folded into the low ones. */
export function hashOf(text: string, hash = 0x811c9dc5 | 0): number {
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x0100_0193)
  return hash ^ (hash >>> 15)
}
