// Each realm has its own `Map`, `Error` and so on. Under jest, even the values of Node.js come from another one.

interface BuiltIn<T> {
  readonly prototype: T
  new (...parameters: never[]): unknown
}

/** `instanceof` for a class of JavaScript itself, in any realm. */
export function isInstance<T extends object>(value: unknown, type: BuiltIn<T>): value is T {
  if (typeof value !== 'object' || value === null) return false
  return value instanceof type || lineageOf(prototypeOf(value)).includes(nameOf(type))
}

/** Like `isInstance`, but false for an object of a subclass. */
export function isExactly<T extends object>(value: object, type: BuiltIn<T>): boolean {
  const prototype = prototypeOf(value)
  return prototype === type.prototype || lineageOf(prototype)[0] === nameOf(type)
}

/** Whether this is an object of no class, in any realm. */
export const isPlainObject = (value: object): boolean =>
  isExactly(value, Object) || prototypeOf(value) === null

export const prototypeOf = (value: object) => Object.getPrototypeOf(value) as object | null

/** Skips subclasses, because fake timers put one in the place of `Date`. */
const nameOf = ({ prototype }: BuiltIn<object>): string => {
  const lineage = lineageOf(prototype)
  return lineage[0] ?? lineage.find((name) => name !== undefined && name !== 'Object') ?? ''
}

/** The names of a class and its ancestors, with `undefined` for those that a program has defined. */
type Lineage = readonly (string | undefined)[]

const lineages = new WeakMap<object, Lineage>()

function lineageOf(prototype: object | null): Lineage {
  if (prototype === null) return []
  const known = lineages.get(prototype)
  if (known !== undefined) return known
  const type: unknown = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value
  const isBuiltIn =
    typeof type === 'function' && /\[native code]\s*}$/.test(Function.prototype.toString.call(type))
  const lineage = [isBuiltIn ? type.name : undefined, ...lineageOf(prototypeOf(prototype))]
  lineages.set(prototype, lineage)
  return lineage
}
