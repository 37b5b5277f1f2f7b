import { HOLE, ListBuilder, type ContainerBuilder, type RecordShape } from '../builders.ts'
import { FIRST_RECORD, FORM } from '../format.ts'
import { EndOfBytes, Heads, readUnsigned } from '../heads.ts'
import { Reader } from '../reader.ts'
import type { Detached } from '../tables.ts'
import { exactShape, MAX_EXACT_FIELDS } from './exactShapes.ts'
import type { SharedTexts } from './sharedTexts.ts'

/** First bytes of MessagePack. */
const [NULL, TRUE, UINT8, UINT32] = [0xc0, 0xc3, 0xcc, 0xce]

const NO_BYTES = /* @__PURE__ */ new Uint8Array(0)

/** The value, or how many bytes were used and how many of the others the next step needs at least. */
type Read = { readonly value: unknown } | { readonly used: number; readonly wanted: number }

/**
 * Reads a piece of a snapshot into values that are as small as those of the running state. It builds each in its final
 * form, because one piece can be the whole state.
 */
export class CompactReader extends Reader {
  /** Each item takes a byte, so heads that announce more than this lie. */
  #itemsLeft: number
  #numbers!: DataView

  constructor(
    length: number,
    detached: Detached,
    private readonly texts: SharedTexts,
  ) {
    super(new Heads(NO_BYTES, 0, 0), 'state', detached)
    this.#itemsLeft = length
  }

  /** Reads on from `start`. The piece has `left` bytes from the first of `bytes` on. */
  readPart(bytes: Uint8Array, start: number, left: number): Read {
    const view = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
    this.heads = new Heads(view, start, view.length)
    this.#numbers = new DataView(view.buffer, view.byteOffset, view.length)
    try {
      const value = this.read()
      if (left === view.length) return { value }
    } catch (error) {
      if (!(error instanceof EndOfBytes) || left === view.length) throw error
      const { at, size } = this.heads
      return { used: this.stepStart, wanted: at + (size || 0) - this.stepStart }
    }
    throw new TypeError(`${left - view.length} unexpected bytes after the value`)
  }

  protected override leaf(start: number): unknown {
    // A call of msgpackr costs more than these common values.
    const { bytes, form, size } = this.heads
    if (form < FORM.map) return form
    if (form === FORM.float64) return this.#numbers.getFloat64(start + 1)
    if (form >= UINT8 && form <= UINT32) return readUnsigned(bytes, start + 1, size)
    if (form >= NULL && form <= TRUE) return form === NULL ? null : form === TRUE
    const value = super.leaf(start)
    return typeof value === 'string' ? this.texts.share(value) : value
  }

  protected override list(
    parent: ContainerBuilder | undefined,
    depth: number,
    size: number,
  ): ListBuilder {
    if ((this.#itemsLeft -= size) < 0) return super.list(parent, depth, size)
    const Builder = areFractions(this.heads, size) ? FractionsBuilder : ExactListBuilder
    return new Builder(parent, depth, size)
  }

  protected override shape(names: string[], hasNoPrototype: boolean): RecordShape {
    const isMap = hasNoPrototype || names.length > MAX_EXACT_FIELDS
    if (!isMap && names.length > 0) return exactShape(names)
    // A row often repeats its key.
    for (let i = 0; i < names.length; i++) names[i] = this.texts.share(names[i]!)
    return super.shape(names, hasNoPrototype)
  }
}

/** The most bytes of a number. */
const NUMBER_BYTES = 9

/** Whether the next values are all numbers, and not all of them small integers. It judges by those that have arrived. */
function areFractions({ bytes, at, end }: Heads, count: number): boolean {
  const heads = new Heads(bytes, at, end)
  let hasFraction = false
  for (let i = 0; i < count && heads.at < end; i++) {
    const form = bytes[heads.at]!
    if (!isNumber(form)) return false
    hasFraction ||= form === FORM.float64
    if (heads.at + NUMBER_BYTES > end) break
    heads.next()
  }
  return hasFraction
}

/** Small whole numbers, those with a head, and small negative ones. */
const isNumber = (form: number): boolean =>
  form < FIRST_RECORD || (form >= FORM.float32 && form < FORM.fix1) || form >= 0xe0

/** Reserves no spare slots. */
class ExactListBuilder extends ListBuilder {
  override readonly value = this.left === 0 ? [] : new Array<unknown>(this.left)

  override add(part: unknown): void {
    if (part !== HOLE) this.value[this.value.length - this.left] = part
  }
}

/**
 * V8 keeps a number in 8 bytes instead of 24 only while the code that creates and fills the array has seen nothing but
 * numbers. So this has an `add` of its own, and no `new Array`, which would learn what becomes of its arrays.
 */
class FractionsBuilder extends ListBuilder {
  override readonly value = Reflect.construct<[number], unknown[]>(Array, [this.left])

  override add(part: unknown): void {
    this.value[this.value.length - this.left] = part
  }
}
