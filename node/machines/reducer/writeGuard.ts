import { isExactly, isPlainObject, prototypeOf } from '../../../lib/protocol/support/values.ts'
import { isTable } from '../../../lib/protocol/support/tableMark.ts'
import { copyState } from '../../../lib/support/copyState.ts'
import { isLoose } from './looseValues.ts'
import { isVector } from './vectors.ts'

/** The methods of a class may change it in place, and must not do so twice. */
const CLASS = /* @__PURE__ */ new Proxy(
  {},
  {
    get() {
      throw new TypeError('the trial ends at an object of a class')
    },
  },
)

let viewInTrial: ((value: unknown) => unknown) | undefined

/** A state that a command gets from elsewhere, such as the first one of a part, needs its view too. */
export const asSeenInTrial = (state: unknown): unknown => viewInTrial?.(state) ?? state

/** Returns whether `run` assigns to a part of the state, or deletes one. It gets a view that shows that in sloppy code too. */
export function writesTo<S>(state: S, run: (view: S) => unknown): boolean {
  const [views, originals] = [new Map<object, object>(), new Map<unknown, unknown>()]
  let hasWritten = false
  const refuse = (): never => {
    hasWritten = true
    throw new TypeError('the state is read-only')
  }
  const originalOf = (value: unknown): unknown => originals.get(value) ?? value
  const viewOf = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null || originals.has(value)) return value
    if (!views.has(value)) {
      views.set(value, newView(value))
      originals.set(views.get(value), value)
    }
    return views.get(value)
  }
  const newView = (value: object): object => {
    if (Array.isArray(value) || isPlainObject(value)) return viewOfData(value)
    // The real run may change a date or bytes, and that must happen once.
    if (isLoose(value)) return copyState(value)
    return isSource(value) ? viewOfSource(value) : CLASS
  }
  // A proxy must give the very values of a frozen target, so it gets an empty one.
  const viewOfData = (data: object): object =>
    new Proxy(Array.isArray(data) ? [] : {}, {
      get: (_, key) => copierOf(data, key) ?? viewOf(Reflect.get(data, key)),
      has: (_, key) => key in data,
      ownKeys: () => Reflect.ownKeys(data),
      getPrototypeOf: () => prototypeOf(data),
      getOwnPropertyDescriptor(target, key) {
        const found = Reflect.getOwnPropertyDescriptor(data, key)
        const configurable = !Object.hasOwn(target, key)
        const value = viewOf(Reflect.get(data, key))
        return found && { value, enumerable: found.enumerable!, writable: true, configurable }
      },
      set: (_, key, value) => (isReadOnly(data) ? refuse() : Reflect.set(data, key, value)),
      deleteProperty: (_, key) => (isReadOnly(data) ? refuse() : Reflect.deleteProperty(data, key)),
    })
  const viewOfSource = (source: object): object =>
    new Proxy(Object.create(prototypeOf(source)) as object, {
      get(_, key) {
        const member: unknown = Reflect.get(source, key)
        if (typeof member !== 'function' || key === 'constructor') return member
        return (...given: unknown[]): unknown => {
          // A table freezes the rows that it gets, and a view cannot be frozen.
          if (key === 'with' || key === 'without') return viewOf(source)
          const each = (...parts: unknown[]): unknown =>
            (given[0] as (...parts: unknown[]) => unknown)(...parts.map(viewOf))
          return viewOf(member.apply(source, key === 'forEach' ? [each] : given.map(originalOf)))
        }
      },
    })
  viewInTrial = viewOf
  try {
    run(viewOf(state) as S)
  } catch {
    // The real run has its own errors.
  }
  viewInTrial = undefined
  return hasWritten
}

const COPIERS: ReadonlySet<PropertyKey> = new Set([
  'slice',
  'with',
  'concat',
  'toSpliced',
  Symbol.iterator,
])

/** Numbers need no views, so these methods can run on the vector itself, which is much faster. */
const copierOf = (data: object, key: PropertyKey): unknown =>
  COPIERS.has(key) && Array.isArray(data) && isVector(data)
    ? (Reflect.get(data, key) as () => unknown).bind(data)
    : undefined

const isReadOnly = (data: object): boolean =>
  Object.isFrozen(data) || (Array.isArray(data) && isVector(data))

/** Its methods give out parts of the state. */
const isSource = (value: object): boolean =>
  isTable(value) || isExactly(value, Map) || isExactly(value, Set) || isIterator(value)

const isIterator = (value: object): boolean =>
  /Iterator]|Generator]/.test(Object.prototype.toString.call(value))
