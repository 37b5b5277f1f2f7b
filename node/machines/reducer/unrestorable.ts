import { UnrestorableState } from '../../../lib/protocol/errors.ts'
import { isTable } from '../../../lib/protocol/support/tableMark.ts'
import { isPlainObject, prototypeOf } from '../../../lib/protocol/support/values.ts'
import { findObject } from './findObject.ts'

/** A reducer, or what `combine` makes of several. */
interface Restorer {
  readonly initial?: unknown
  readonly restore?: unknown
  readonly parts?: Readonly<Record<string, Restorer>>
}

/** Finds what a snapshot would lose: methods, functions and symbols. A machine with `restore` rebuilds its own objects. */
export function findUnrestorable(
  { restore, parts }: Restorer,
  state: unknown,
  path = 'state',
): UnrestorableState | undefined {
  if (restore === undefined) {
    const found = findObject(state, isLost, isSearched)
    if (found === undefined) return undefined
    const key = symbolKeyOf(found.value)
    if (key !== undefined) return new UnrestorableState(`${path}${found.path}[${String(key)}]`)
    const className = isCode(found.value) ? undefined : classOf(prototypeOf(found.value)!)
    return new UnrestorableState(path + found.path, className)
  }
  // A part enters the state with an upgrade.
  const stateOf = (name: string, { initial }: Restorer): unknown =>
    name in (state as object) ? (state as Record<string, unknown>)[name] : initial
  return Object.entries(parts ?? {})
    .map(([name, part]) => findUnrestorable(part, stateOf(name, part), `${path}.${name}`))
    .find((error) => error !== undefined)
}

const isLost = (value: object): boolean =>
  isCode(value) || losesMethods(value) || symbolKeyOf(value) !== undefined

/** Libraries mark objects with hidden fields, and the runtime its own. Those are no data. */
const symbolKeyOf = (value: object): symbol | undefined =>
  isPlainObject(value)
    ? Object.getOwnPropertySymbols(value).find((key) =>
        Object.prototype.propertyIsEnumerable.call(value, key),
      )
    : undefined

const isCode = (value: unknown): boolean => typeof value === 'function' || typeof value === 'symbol'

const isSearched = (value: unknown): value is object =>
  (typeof value === 'object' && value !== null) || isCode(value)

/** A class of data alone works as well without its prototype. */
const losesMethods = (value: object): boolean =>
  !isPlainObject(value) &&
  !isTable(value) &&
  !ArrayBuffer.isView(value) &&
  addsMethods(prototypeOf(value))

const RESTORED =
  /^function (Object|Array|Map|Set|Date|RegExp|ArrayBuffer|\w*Error)\(\) {\s*\[native code]/
const verdicts = new WeakMap<object, boolean>()

/** Looks at the text of the constructor, because Immutable.js calls its own classes `Map` and `Set`. */
function addsMethods(prototype: object | null): boolean {
  if (prototype === null) return false
  if (!verdicts.has(prototype)) {
    const { constructor, ...members } = Object.getOwnPropertyDescriptors(prototype)
    const maker: unknown = (constructor as PropertyDescriptor).value
    // The constructor of a generator is no function.
    const isRestored = typeof maker === 'function' && RESTORED.test(String(maker))
    const hasMethods = Object.values(members).some(
      (member) => 'get' in member || typeof member.value === 'function',
    )
    verdicts.set(prototype, !isRestored && (hasMethods || addsMethods(prototypeOf(prototype))))
  }
  return verdicts.get(prototype)!
}

const classOf = (prototype: object): string => prototype.constructor?.name || 'without a name'
