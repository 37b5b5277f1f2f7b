/**
 * Builds an object, array, map, set or error from its parts. The value exists before its parts, because they may refer
 * to it.
 */
export abstract class ContainerBuilder {
  /** Whether a name comes before each part. */
  readonly isNamed: boolean = false
  /** The name of the next part. */
  name = ''

  constructor(
    readonly parent: ContainerBuilder | undefined,
    readonly depth: number,
    /** Parts that are missing. */
    public left: number,
  ) {}

  abstract readonly value: object
  abstract add(part: unknown): void
}

/** Stands for an index of an array without a value. */
export const HOLE = Symbol('hole')

export class ListBuilder extends ContainerBuilder {
  /** `push` would reserve 17 slots for one item. A long array grows, because its head may lie. */
  readonly value = new Array<unknown>(this.left <= 16 ? this.left : 0)
  #at = 0

  add(part: unknown): void {
    if (part !== HOLE) this.value[this.#at] = part
    if (++this.#at > this.value.length) this.value.length = this.#at
  }
}

export class ObjectBuilder extends ContainerBuilder {
  override readonly isNamed = true
  readonly value: Record<string, unknown> = {}

  add(part: unknown): void {
    const { name, value } = this
    if (name === '__proto__') define(value, name, part, true)
    else value[name] = part
  }
}

export interface RecordShape {
  readonly names: readonly string[]
  /** Returns the object that gets the fields. */
  readonly create: () => object
}

/** Builds an object whose names all come before the parts. */
export class RecordBuilder extends ContainerBuilder {
  readonly value: Record<string, unknown>
  private readonly names: readonly string[]

  constructor(up: ContainerBuilder | undefined, depth: number, { names, create }: RecordShape) {
    super(up, depth, names.length)
    this.names = names
    this.value = create() as Record<string, unknown>
  }

  add(part: unknown): void {
    const name = this.names[this.names.length - this.left]!
    if (name === '__proto__') define(this.value, name, part, true)
    else this.value[name] = part
  }
}

/** Gets keys and values in turns. */
export class MapBuilder extends ContainerBuilder {
  readonly value = new Map<unknown, unknown>()
  #key: unknown

  add(part: unknown): void {
    if (this.left % 2 === 0) this.#key = part
    else this.value.set(this.#key, part)
  }
}

export class SetBuilder extends ContainerBuilder {
  readonly value = new Set<unknown>()

  add(part: unknown): void {
    this.value.add(part)
  }
}

const ERRORS: ReadonlyMap<unknown, ErrorConstructor> = new Map(
  [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError].map((type) => [
    type.name,
    type,
  ]),
)

/**
 * Gets name, message and cause. Makes the stack from name and message, because a real one would differ on each server.
 */
export class ErrorBuilder extends ContainerBuilder {
  readonly value = new Error()

  add(part: unknown): void {
    const error = this.value
    if (this.left === 3) {
      const known = ERRORS.get(part)
      if (known !== undefined) Object.setPrototypeOf(error, known.prototype)
      else if (part !== 'Error') define(error, 'name', part)
    } else if (this.left === 2) {
      if (part !== '') define(error, 'message', part)
      define(error, 'stack', `${String(error.name)}: ${String(part)}`)
    } else if (part !== undefined) define(error, 'cause', part)
  }
}

function define(object: object, name: string, value: unknown, enumerable = false): void {
  Object.defineProperty(object, name, { value, enumerable, writable: true, configurable: true })
}
