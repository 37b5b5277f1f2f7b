// What both threads must agree on about a value that the codec alone would change.

/** What depends on the purpose of a result. */
export interface Rules {
  /** Whether a function in a field fails the call at once. Otherwise a call of that function fails. */
  readonly refusesFunctions: boolean
  /** Whether an error stands in the place of a field that cannot cross. Otherwise the call fails. */
  readonly replacesUnfit: boolean
}

export const RULES = {
  ofQuery: { refusesFunctions: true, replacesUnfit: false },
  /** A command has taken effect when its result turns out not to fit. So the result crosses as far as it can. */
  ofCommand: { refusesFunctions: false, replacesUnfit: false },
  /** A stream of commits goes on. */
  ofStream: { refusesFunctions: false, replacesUnfit: true },
} as const satisfies Record<string, Rules>

/** Stands for what the codec cannot encode. */
export type Special =
  /** Reading it fails. */
  | readonly [type: 'lost', path: string, what: string]
  /** Calling it fails, unless `results` has the result for its argument. */
  | readonly [type: 'function', path: string, results?: Readonly<Record<string, unknown>>]
  | readonly [type: 'class', name: string, prototype: object]
  /** One of `Symbol.for`, or a field of `Symbol`. */
  | readonly [type: 'registered' | 'well-known', key: string]

export type Property = readonly [key: string | Special, value: unknown, isEnumerable: boolean]

/** What a decoded object still lacks. */
export interface Patch {
  readonly target: object
  readonly properties: Property[]
  /** Has the members of its class. */
  prototype?: object
  /** Of an error: the names of its classes. */
  classes?: readonly string[]
  /** Whether a member of this `Map` or `Set` is special. */
  hasSpecialMembers?: true
  /** Fields that the other thread cannot name: symbols of one thread by their descriptions, and all that a proxy hides. */
  unnamed?: {
    readonly path: string
    readonly symbols: string[]
    isProxy?: true
  }
}

/** The codec keeps the identity of objects, which joins these three. */
export type Parts = readonly [
  root: { readonly value: unknown },
  patches: readonly Patch[],
  specials: readonly Special[],
]
