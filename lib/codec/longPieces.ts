// msgpackr needs several times the size of a value to encode it. So a piece that would not fit is encoded part by part,
// into the same bytes: see docs/internals/snapshots.md.
import { crc32 } from '../support/crc32.ts'
import { ChangedInPlace } from './changedInPlace.ts'
import { packWhole } from './encodeState.ts'
import { Pointers, type Seen } from './pointers.ts'
import type { Detach } from './tables.ts'
import { Writer } from './writer.ts'

/** The bytes that a process can take before it is full. */
export interface Spare {
  readonly heap: number
  readonly container: number
  /** The bytes that lasting objects can take in all. */
  readonly heapLimit: number
}

/** The bytes of a piece that do not lie in one place. */
export interface LongPiece {
  readonly length: number
  /** Each part is valid until the next call of any encoder. Throws `ChangedInPlace`. */
  parts(): IterableIterator<Uint8Array>
}

const PART_BYTES = 128 * 1024

/** What msgpackr takes: bytes for each byte that it writes, and for each object. */
const WHOLE = { perByte: 6, perObject: 100 }

/** Reads the whole value at once. Short bytes are valid until the next call of any encoder. */
export function encodeWithin(
  spare: () => Spare,
  value: unknown,
  detach: Detach,
): Uint8Array | LongPiece {
  let before: Spare | undefined
  const whole = packWhole(value, (bytes, objects) => {
    const { heap, container } = (before ??= spare())
    const forObjects = WHOLE.perObject * objects
    // An attempt that is given up leaves garbage, so it gets only a third of the container's room.
    return forObjects <= heap && WHOLE.perByte * bytes + forObjects <= container / 3
  })
  return whole ?? encodeInParts(spare, value, detach)
}

function encodeInParts(spare: () => Spare, value: unknown, detach: Detach): Uint8Array | LongPiece {
  const pointers = new Pointers(spare().heapLimit)
  const results = new Map<object, unknown>()
  const write = (seen: Seen) =>
    new Writer('state', 'state', undefined, seen, detach, results).writeParts(value, PART_BYTES)
  const { kept, length, crc } = keepWhatFits(write(pointers), spare)
  pointers.end()
  if (kept?.length === 1) return pointers.numbering()(kept[0]!)
  return {
    length: length + pointers.addedBytes,
    *parts() {
      const numbered = pointers.numbering()
      for (const part of kept ?? checked(write(pointers.again()), length, crc)) yield numbered(part)
    },
  }
}

/** A machine can break its contract and change its state in place, so a copy is kept while it takes half of the room. */
function keepWhatFits(parts: Iterable<Uint8Array>, spare: () => Spare) {
  let kept: Uint8Array[] | undefined = []
  let [length, crc] = [0, 0]
  for (const part of parts) {
    if (kept !== undefined && length > PART_BYTES && length > spare().container) kept = undefined
    kept?.push(new Uint8Array(part))
    length += part.length
    crc = crc32(part, crc)
  }
  return { kept, length, crc }
}

/** Throws unless the parts are those of the first time. */
function* checked(parts: Iterable<Uint8Array>, length: number, crc: number): Generator<Uint8Array> {
  let [left, sum] = [length, 0]
  for (const part of parts) {
    if ((left -= part.length) < 0) break
    sum = crc32(part, sum)
    yield part
  }
  if (left !== 0 || sum !== crc) throw new ChangedInPlace()
}
