// What a state takes after a snapshot. Each piece has its own copy of an object, and its own copies of each text.
import { PIECE_BYTES } from '../../../lib/codec/statePieces.ts'
import { isTable, type MarkedTable } from '../../../lib/protocol/support/tableMark.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'
import { fieldsOf } from '../../../lib/table/indexNames.ts'
import { leavesOf, type Composed } from '../manifests/leaves.ts'
import { partsOf, sampleOf, type Entry } from './containerParts.ts'
import { describePath } from './tablePaths.ts'

export interface RestoredSize {
  /** The least memory that a restore needs, without the buffers that the running state has too. */
  readonly restored: number
  /** Bytes of texts that the snapshot repeats. A restore gives them one string again. */
  readonly repeated: number
  /** The collection that adds most to both. */
  readonly where: string
  /** The values that the estimate has looked at. */
  readonly visits: number
}

/** The least bytes in V8. */
const BYTES = { slot: 8, text: 16, object: 24, index: 80, binary: 160 }

/** A shorter text costs a snapshot no more than the row around it. */
const LONG_TEXT = 64
/** The copies of a smaller binary value take less than their objects. */
const LARGE_BINARY = 256
const LARGE_OBJECT = 4096
/** A container with more parts is a collection, of which a sample looks at a few. */
const MAX_WHOLE = 64
const [SAMPLE, INNER_SAMPLE] = [16, 4]
const MAX_SAMPLED_VISITS = 16_384
const MAX_DEPTH = 128
const VISITS_PER_STEP = 1024
/** Passing over an entry of a map costs this share of a visit. */
const SKIP_COST = 1 / 16

interface Copy extends Pick<RestoredSize, 'restored' | 'repeated'> {
  readonly size: number
}

/** Returns the size by which `statePieces.ts` ends a piece. */
type Steps = Generator<void, number>

/** Looks at every value in steps, or at a sample. A part with a `snapshot` hook decides on its pieces, and is left out. */
export function* restoredSizeOf(
  machine: Composed,
  state: unknown,
  isSample: boolean,
): Generator<void, RestoredSize> {
  const walk = new Walk(isSample)
  for (const leaf of leavesOf(machine, state)) {
    if (leaf.machine.snapshot !== undefined) continue
    yield* walk.part(leaf.state, leaf.name === '' ? [] : leaf.name.split('.'))
  }
  const { restored, repeated, where, visits } = walk
  return { restored, repeated, where, visits }
}

class Walk {
  restored = 0
  repeated = 0
  where = 'state'
  visits = 0
  #largest = 0
  #pauseAt = VISITS_PER_STEP
  #path: unknown[] = []
  /** The objects of the present piece, with their sizes for `Steps`. */
  #piece = new Map<object, number>()
  #isInTable = false
  #isInCollection = false
  readonly #binaries = new Set<object>()
  /** Large objects in tables. Their second copy tells what each further one costs, without another walk. */
  readonly #copies = new Map<object, Copy | undefined>()
  /** A bit for each hash of a text. */
  readonly #texts: Uint8Array

  constructor(private readonly isSample: boolean) {
    this.#texts = new Uint8Array(isSample ? 2 ** 11 : 2 ** 20)
  }

  *part(state: unknown, path: string[]): Steps {
    this.#path = path
    this.#piece = new Map()
    return this.#leaf(state, 1) ?? (yield* this.#container(state as object, 1))
  }

  /** A value of a sample stands for `weight` values. Returns nothing for a container that is new in its piece. */
  #leaf(value: unknown, weight: number): number | undefined {
    this.visits++
    if (typeof value === 'string') return this.#text(value, weight)
    if (typeof value !== 'object' || value === null) return BYTES.slot
    const known = this.#piece.get(value)
    if (known !== undefined) return known
    if (ArrayBuffer.isView(value) || isInstance(value, ArrayBuffer))
      return this.#binary(value, weight)
    const copy = this.#isInTable ? this.#copies.get(value) : undefined
    if (copy !== undefined) return this.#again(value, copy)
    const isCut =
      this.#path.length > MAX_DEPTH || (this.isSample && this.visits > MAX_SAMPLED_VISITS)
    return isCut ? BYTES.slot : undefined
  }

  #again(value: object, { restored, repeated, size }: Copy): number {
    this.restored += restored
    this.repeated += repeated
    this.#piece.set(value, size)
    return size
  }

  #text(text: string, weight: number): number {
    const hash = roughHash(text)
    const [at, bit] = [(hash >>> 3) % this.#texts.length, 1 << (hash & 7)]
    if ((this.#texts[at]! & bit) === 0) this.restored += weight * (BYTES.text + text.length)
    else if (text.length >= LONG_TEXT) {
      this.repeated += weight * text.length
      // All but the rows of tables is one piece, whose bytes are in memory as a whole.
      if (!this.#isInTable) this.restored += weight * text.length
    }
    this.#texts[at]! |= bit
    return BYTES.slot + text.length
  }

  #binary(value: ArrayBufferView | ArrayBuffer, weight: number): number {
    const { byteLength } = value
    this.restored += weight * (BYTES.binary + (this.#binaries.has(value) ? byteLength : 0))
    if (byteLength >= LARGE_BINARY) this.#binaries.add(value)
    this.#piece.set(value, BYTES.slot + byteLength)
    return BYTES.slot + byteLength
  }

  *#container(value: object, weight: number): Steps {
    if (this.visits >= this.#pauseAt) yield void (this.#pauseAt = this.visits + VISITS_PER_STEP)
    // A value that contains itself finds this.
    this.#piece.set(value, BYTES.slot)
    const parts = partsOf(value)
    const isCollection = !this.#isInCollection && (parts.count > MAX_WHOLE || isTable(value))
    const width = this.#widthFor(parts.count)
    const { restored, repeated } = this
    this.restored += weight * (BYTES.object + parts.count * parts.entryBytes)
    if (width < parts.count) this.visits += parts.skips * SKIP_COST
    const entries = width < parts.count ? sampleOf(parts, width) : parts.all()
    // The first half of a sample only finds what the entries share, so that the second half counts it rightly.
    const weightAt = (i: number): number =>
      width < parts.count && i >= width / 2 ? weight * ((2 * parts.count) / width - 1) : weight
    if (isCollection) this.#isInCollection = true
    const size = yield* isTable(value)
      ? this.#rows(value, entries, weightAt)
      : this.#entries(entries, parts.hasKeys, weightAt, parts.count / width)
    this.#piece.set(value, size)
    const copy = { restored: this.restored - restored, repeated: this.repeated - repeated, size }
    if (size >= LARGE_OBJECT && this.#isInTable && !this.isSample)
      this.#copies.set(value, this.#copies.has(value) ? copy : undefined)
    if (isCollection) this.#endCollection(copy.restored + copy.repeated)
    return size
  }

  #widthFor(count: number): number {
    if (!this.isSample || count <= MAX_WHOLE) return count
    return this.#isInCollection ? INNER_SAMPLE : SAMPLE
  }

  #endCollection(bytes: number): void {
    this.#isInCollection = false
    if (bytes <= this.#largest) return
    this.#largest = bytes
    this.where = describePath(this.#path.map(stepOf))
  }

  *#entries(
    entries: Iterable<Entry>,
    hasKeys: boolean,
    weightAt: (i: number) => number,
    scale = 1,
  ): Steps {
    let size = 0
    let i = 0
    for (const [key, value] of entries) {
      const weight = weightAt(i++)
      this.#path.push(key)
      if (hasKeys)
        size += this.#leaf(key, weight) ?? (yield* this.#container(key as object, weight))
      size += this.#leaf(value, weight) ?? (yield* this.#container(value as object, weight))
      this.#path.pop()
      if (i % VISITS_PER_STEP === 0) yield
    }
    return BYTES.slot + (size && scale * size)
  }

  *#rows(table: MarkedTable, rows: Iterable<Entry>, weightAt: (i: number) => number): Steps {
    const outer = [this.#piece, this.#isInTable] as const
    const indexes = table.indexes.map((name) => [fieldsOf(name)].flat())
    this.#isInTable = true
    let bytes = Infinity
    let i = 0
    for (const row of rows) {
      if (bytes >= PIECE_BYTES) [this.#piece, bytes] = [new Map<object, number>(), 0]
      const weight = weightAt(i++)
      for (const fields of indexes)
        if (fields.every((field) => hasValue(row[1], field))) this.restored += weight * BYTES.index
      bytes += (yield* this.#entries([row], true, () => weight)) - BYTES.slot
      if (i % VISITS_PER_STEP === 0) yield
    }
    ;[this.#piece, this.#isInTable] = outer
    return BYTES.slot
  }
}

/** Runs no getter. */
const hasValue = (row: unknown, field: string): boolean =>
  (Object.getOwnPropertyDescriptor(Object(row), field)?.value ?? undefined) !== undefined

const stepOf = (key: unknown): string | number =>
  typeof key === 'number' ? key : typeof key === 'string' ? key.slice(0, 100) : '…'

/** Reads both ends, and a few characters between. Texts that differ only in others count as equal. */
function roughHash(text: string): number {
  const stride = 1 + (text.length >> 5)
  let hash = text.length
  const add = (at: number) => (hash = Math.imul(hash ^ text.charCodeAt(at), 0x0100_0193))
  for (let at = 0; at < text.length; at += stride) add(at)
  for (let at = 0; stride > 1 && at < 16; at++) {
    add(at)
    add(text.length - 1 - at)
  }
  return hash ^ (hash >>> 15)
}
