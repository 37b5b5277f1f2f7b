import { encode } from '../../../lib/codec/encode.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'
import * as errorClasses from './errorClasses.ts'

/** Whatever was thrown, as plain data. */
export type Thrown =
  | 'the failure'
  | { readonly value: unknown }
  | { readonly classes: readonly string[]; readonly fields: Readonly<Record<string, Thrown>> }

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

const HIDDEN = ['message', 'stack', 'cause', 'errors']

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
    const names = new Set(['name', 'message', ...Object.getOwnPropertyNames(thrown)])
    const fields = [...names].map((it) => [it, this.pack(Reflect.get(thrown, it), depth + 1)])
    return { classes: classesOf(thrown), fields: Object.fromEntries(fields) as never }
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
      if (name === 'name' && value === error.name) continue
      const enumerable = !HIDDEN.includes(name)
      Object.defineProperty(error, name, { value, enumerable, writable: true, configurable: true })
    }
    return error
  }
}

/** The most specific comes first. The error of a dead thread has only its name left. */
export function classesOf(error: Error): string[] {
  const names = []
  for (let it: unknown = error; (it = Object.getPrototypeOf(it)) !== null;)
    names.push((it as object).constructor.name)
  return names[0] === 'Error' ? [error.name] : names
}
