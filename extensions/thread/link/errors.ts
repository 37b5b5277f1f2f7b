import { encode } from '../../../lib/codec/encode.ts'
import { isInstance, prototypeOf } from '../../../lib/protocol/support/values.ts'
import * as errorClasses from './errorClasses.ts'
import { inheritedMembers } from './values/members.ts'

/** Whatever was thrown, as plain data. */
export type Thrown =
  | 'the failure'
  | { readonly value: unknown }
  | {
      readonly classes: readonly string[]
      readonly fields: Readonly<Record<string, Thrown>>
      readonly enumerable: readonly string[]
    }

interface ErrorClass {
  readonly name: string
  readonly prototype: unknown
}

const knownClasses = (): unknown[] => [
  ...[Error, TypeError, RangeError, SyntaxError, ReferenceError, URIError, AggregateError],
  ...Object.values(errorClasses),
]

/** A cause can lead back to its error. */
const MAX_DEPTH = 8

/** Copies errors between the threads, with their classes, their fields and their causes. */
export class Errors {
  /** The boundary knows the cause of a failure by its identity, so that crosses only once. */
  failure: ErrorOptions | undefined
  readonly #classes: ReadonlyMap<string, ErrorClass>

  constructor(own: readonly ErrorClass[] = []) {
    const classes = [...knownClasses(), ...own] as ErrorClass[]
    this.#classes = new Map(classes.map((it) => [it.name, it]))
  }

  pack(thrown: unknown, depth = 0): Thrown {
    try {
      return this.#pack(thrown, depth)
    } catch {
      // What cannot be read or encoded stays behind, such as the request of an HTTP client.
      return { value: undefined }
    }
  }

  #pack(thrown: unknown, depth: number): Thrown {
    if (this.failure !== undefined && thrown === this.failure.cause) return 'the failure'
    if (!isInstance(thrown, Error) || depth > MAX_DEPTH) {
      encode(thrown, 'message', 'error')
      return { value: thrown }
    }
    const fields = fieldsOf(thrown).map(([name, value]) => [name, this.pack(value, depth + 1)])
    return {
      classes: classesOf(thrown),
      fields: Object.fromEntries(fields) as never,
      enumerable: Object.keys(thrown),
    }
  }

  /** The most specific of these classes that this thread has. */
  classOf(names: readonly string[]): ErrorClass {
    return names.map((name) => this.#classes.get(name)).find(Boolean) ?? Error
  }

  unpack(thrown: Thrown): unknown {
    if (thrown === 'the failure') return this.failure?.cause
    if ('value' in thrown) return thrown.value
    const type = this.classOf(thrown.classes)
    const error = Object.setPrototypeOf(new Error(), type.prototype as object) as Error
    for (const [name, field] of Object.entries(thrown.fields)) {
      const value = this.unpack(field)
      if (name === 'name' && value === error.name && !thrown.enumerable.includes(name)) continue
      const enumerable = thrown.enumerable.includes(name)
      Object.defineProperty(error, name, { value, enumerable, writable: true, configurable: true })
    }
    return error
  }
}

/** Has what the getters of its class give. A method stays behind, and must not hide that of `Error`. */
function fieldsOf(error: Error): (readonly [name: string, value: unknown])[] {
  const inherited = [...(inheritedMembers(prototypeOf(error)) ?? [])]
  const getters = inherited.flatMap(([key, it]) =>
    'get' in it && typeof key === 'string' ? key : [],
  )
  return [
    ...new Set(['name', 'message', ...Object.getOwnPropertyNames(error), ...getters]),
  ].flatMap((name) => {
    try {
      const value: unknown = Reflect.get(error, name)
      return typeof value === 'function' ? [] : [[name, value] as const]
    } catch {
      return []
    }
  })
}

/** The most specific comes first. The error of a dead thread has only its name left. */
export function classesOf(error: Error): string[] {
  const names = []
  for (let it: unknown = error; (it = Object.getPrototypeOf(it)) !== null;)
    names.push((it as object).constructor.name)
  return names[0] === 'Error' ? [error.name] : names
}
