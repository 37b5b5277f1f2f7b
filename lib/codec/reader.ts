import { decodeBuffer } from './binary.ts'
import {
  HOLE,
  ErrorBuilder,
  ListBuilder,
  MapBuilder,
  ObjectBuilder,
  RecordBuilder,
  SetBuilder,
  type ContainerBuilder,
  type RecordShape,
} from './builders.ts'
import { addFields } from './extraFields.ts'
import { BINARY, EXT, FORM, MAP_IN_MESSAGE, MAX_DEPTH, type Purpose } from './format.ts'
import { KIND, type Heads } from './heads.ts'
import { LEAF_DECODERS } from './leaves.ts'
import { keepsAllData } from './level.ts'
import { COST, isDigit } from './memory.ts'
import { SMALL_BYTES, unpack, unpackSmall } from './msgpackr.ts'
import { readShortName } from './names.ts'
import { TableBuilder, type Detached } from './tables.ts'
import { decodeText, isOrdinaryText } from './utf8.ts'

/** The names of a record that have been read so far. */
interface OpenNames {
  readonly tag: number
  readonly length: number
  readonly isLong: boolean
  readonly names: string[]
  /** Of the record, if pointers refer to it. */
  readonly number: number | undefined
}

/** Builds the containers of a value that msgpackr cannot unpack whole, without recursion. msgpackr unpacks what is in them. */
export class Reader {
  #open: ContainerBuilder | undefined
  /** The number of the next value, if pointers refer to it. */
  #number: number | undefined
  #hasTable = false
  #names: OpenNames | undefined
  /** By their numbers. These count up from 1, so an array takes a third of the memory of a map. */
  readonly #targets: unknown[] = []
  readonly #records = new Map<number, RecordShape>()
  /** By the number of a target. */
  readonly #shapes = new Map<number, RecordShape>()
  /** Where the value or the field begins that is being read. */
  protected stepStart = 0

  constructor(
    protected heads: Heads,
    private readonly purpose: Purpose,
    private readonly detached?: Detached,
  ) {}

  /** After `EndOfBytes`, it can go on from `stepStart` with other `heads`. */
  read(): unknown {
    this.#number = undefined
    if (this.#names !== undefined) this.#endNames(this.#names)
    const value = this.#readAll()
    const left = this.heads.end - this.heads.at
    if (left > 0) throw new TypeError(`${left} unexpected bytes after the value`)
    return value
  }

  #readAll(): unknown {
    for (;;) {
      this.stepStart = this.heads.at
      let open = this.#open
      if (open?.isNamed === true) open.name = this.#name()
      let value = this.#next()
      // The value is a container, and its parts come next.
      if (this.#open !== open) continue
      for (; open !== undefined; open = open.parent) {
        open.add(value)
        if (--open.left > 0) break
        value = open.value
      }
      this.#open = open
      if (open === undefined) return value
    }
  }

  /** Returns the next value, or a container whose parts come next. */
  #next(): unknown {
    const keepsHalves = this.purpose !== 'command'
    const start = this.heads.at
    const kind = this.heads.next()
    const { bytes, form, size, type, tag, at } = this.heads
    if (kind === KIND.list) return this.#begin(this.list(this.#open, this.#depth(), size))
    if (kind === KIND.map && this.purpose === 'state') return this.#map(size)
    if (kind === KIND.map) return this.#begin(new ObjectBuilder(this.#open, this.#depth(), size))
    if (kind === KIND.text && !isOrdinaryText(bytes, at - size, at, keepsHalves)) {
      return decodeText(bytes.subarray(at - size, at), keepsHalves)
    }
    if (kind === KIND.extension) {
      if (type === EXT.binary && this.#isBuffer(bytes[at - size]!, size))
        return decodeBuffer(bytes.subarray(at - size + 1, at))
      return LEAF_DECODERS.get(type)?.(bytes.subarray(at - size, at)) ?? this.#extension(type, tag)
    }
    const shape = form < FORM.map ? this.#records.get(form) : undefined
    if (shape !== undefined) return this.#begin(this.#record(shape))
    if (kind === KIND.binary) {
      const data = bytes.subarray(at - size, at)
      return this.purpose === 'state' ? decodeBuffer(data) : data
    }
    return this.leaf(start)
  }

  #isBuffer(binaryClass: number, size: number): boolean {
    const isBytes = size > 0 && BINARY[binaryClass] === Uint8Array
    return isBytes && this.purpose !== 'state' && keepsAllData()
  }

  /** Returns the text or scalar that the latest head has passed. */
  protected leaf(start: number): unknown {
    const { bytes, at } = this.heads
    return (at - start <= SMALL_BYTES ? unpackSmall : unpack)(bytes, start, at, this.purpose)
  }

  protected list(parent: ContainerBuilder | undefined, depth: number, size: number): ListBuilder {
    return new ListBuilder(parent, depth, size)
  }

  protected shape(names: string[], hasNoPrototype: boolean): RecordShape {
    return { names, create: () => (hasNoPrototype ? (Object.create(null) as object) : {}) }
  }

  #map(size: number): unknown {
    return this.#begin(new MapBuilder(this.#open, this.#depth(), 2 * size))
  }

  #record(shape: RecordShape): ContainerBuilder {
    return new RecordBuilder(this.#open, this.#depth(), shape)
  }

  #depth(): number {
    const depth = this.#open === undefined ? 1 : this.#open.depth + 1
    if (depth <= MAX_DEPTH || this.purpose === 'state') return depth
    throw new RangeError(`more than ${MAX_DEPTH} values are inside each other`)
  }

  #begin(container: ContainerBuilder): unknown {
    if (this.#number !== undefined) {
      this.#targets[this.#number] = container.value
      this.#number = undefined
    }
    if (container.left > 0) this.#open = container
    return container.value
  }

  #extension(type: number, tag: number): unknown {
    switch (type) {
      case EXT.undefined:
        return tag === 1 && this.#open instanceof ListBuilder ? HOLE : undefined
      case EXT.pointer:
        return this.#pointed(tag)
      case EXT.target:
        return this.#target(tag)
      case EXT.set:
        return this.#begin(new SetBuilder(this.#open, this.#depth(), this.#sizeOfList()))
      case EXT.error: {
        const fields = this.#extraFields()
        if (this.#sizeOfList() !== 3) throw new TypeError('an error has three parts')
        this.heads.memory += COST.error
        const builder = new ErrorBuilder(this.#open, this.#depth(), 3)
        addFields(builder.value, fields)
        return this.#begin(builder)
      }
      case EXT.regexp: {
        const fields = this.#extraFields()
        if (this.#sizeOfList() !== 2) throw new TypeError('a regular expression has two parts')
        const source = this.#string()
        this.heads.memory += COST.pattern * source.length
        return addFields(new RegExp(source, this.#string()), fields)
      }
      case EXT.map:
        return this.#map(this.heads.expect(KIND.map))
      case EXT.table:
        return this.#table(tag)
      case EXT.record:
        return this.#hasShapePointer()
          ? this.#define(tag, this.#readShape())
          : this.#endNames((this.#names = this.#beginNames(tag)))
      default:
        throw new TypeError(`unknown type ${type} of an extension`)
    }
  }

  #define(tag: number, shape: RecordShape): unknown {
    this.#records.set(tag, shape)
    return this.#begin(this.#record(shape))
  }

  #beginNames(tag: number): OpenNames {
    const length = this.#sizeOfList()
    const isLong = this.purpose === 'state' && this.heads.form === FORM.list32
    return { tag, length, isLong, names: [], number: this.#number }
  }

  /** An object that serves as a map can have most of its data in its names, so each is a step. */
  #endNames(open: OpenNames): unknown {
    while (open.names.length < open.length) {
      this.stepStart = this.heads.at
      open.names.push(this.#name())
    }
    this.#names = undefined
    this.#number = open.number
    return this.#define(open.tag, this.#shapeOf(open))
  }

  #shapeOf({ names, isLong }: OpenNames): RecordShape {
    return this.shape(names, isLong && names[0] === names[1])
  }

  /** In a state of 0.7 or earlier, names that return after 64 other shapes may be a pointer. */
  #hasShapePointer(): boolean {
    return this.purpose === 'state' && this.heads.bytes[this.heads.at] === FORM.fix4
  }

  #readShape(): RecordShape {
    const { heads } = this
    if (this.#hasShapePointer()) {
      heads.next()
      const { type, tag } = heads
      if (type === EXT.target) this.#shapes.set(tag, this.#readShape())
      const shape = this.#shapes.get(tag)
      if (shape !== undefined) return shape
      throw new TypeError(`no value has the number ${tag}`)
    }
    const open = this.#beginNames(0)
    while (open.names.length < open.length) open.names.push(this.#name())
    return this.#shapeOf(open)
  }

  /** The data of the extension that was just read. A command has always ignored it, and a replay must do the same. */
  #extraFields(): Uint8Array {
    const { bytes, size, at } = this.heads
    return bytes.subarray(this.purpose === 'state' ? at - size : at, at)
  }

  #table(form: number): unknown {
    // Such a command has always failed, and a replay must give the same state.
    if (this.purpose === 'command') throw new TypeError(`unknown type ${EXT.table} of an extension`)
    this.#hasTable = true
    const size = this.#sizeOfList()
    return this.#begin(new TableBuilder(this.#open, this.#depth(), size, form, this.detached))
  }

  #sizeOfList(): number {
    return this.heads.expect(KIND.list)
  }

  #target(number: number): unknown {
    if (number === MAP_IN_MESSAGE && this.purpose !== 'state')
      return this.#map(this.heads.expect(KIND.map))
    if (this.#number !== undefined) throw new TypeError('a value has two numbers')
    this.#number = number
    const value = this.#next()
    // `#begin` has already stored a container under its number.
    if (this.#number !== undefined) this.#targets[number] = value
    this.#number = undefined
    return value
  }

  #pointed(number: number): unknown {
    // A table hashes its rows, and a few pointers can stand for billions of values.
    if (this.#hasTable && this.purpose === 'message')
      throw new TypeError('a message with a table has a pointer')
    if (number in this.#targets) return this.#targets[number]
    throw new TypeError(`no value has the number ${number}`)
  }

  /** Returns the name of a field. Earlier versions turned numbers into texts there, and renamed `__proto__`. */
  #name(): string {
    const { bytes, at } = this.heads
    if (bytes[at] === FORM.fix1 && bytes[at + 1] === EXT.proto) {
      this.heads.next()
      return '__proto__'
    }
    const open = this.#open
    const name = readShortName(this.heads) ?? this.#next()
    if (this.#open !== open || (typeof name === 'object' && name !== null)) {
      throw new TypeError('the name of a field is not a text')
    }
    const text = name === '__proto__' ? '__proto_' : String(name)
    if (text.length <= 4 && isDigit(text.charCodeAt(0))) this.heads.memory += COST.indexes
    return text
  }

  #string(): string {
    const value = this.#next()
    if (typeof value === 'string') return value
    throw new TypeError('expected a text')
  }
}
