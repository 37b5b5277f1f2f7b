import { UnrestorableState } from '../../../lib/errors.ts'
import { isTable } from '../../../lib/support/tableMark.ts'
import { isPlainObject, prototypeOf } from '../../../lib/support/values.ts'
import { findObject } from './findObject.ts'

/** A reducer, or what `combine` makes of several. */
interface Restorer {
  readonly initial?: unknown
  readonly restore?: unknown
  readonly parts?: Readonly<Record<string, Restorer>>
}

/** Finds an object that would lose its methods in a snapshot. A machine with `restore` rebuilds its own objects. */
export function findUnrestorable(
  { restore, parts }: Restorer,
  state: unknown,
  path = 'state',
): UnrestorableState | undefined {
  if (restore === undefined) {
    const found = findObject(state, losesMethods)
    return found && new UnrestorableState(path + found.path, classOf(prototypeOf(found.value)!))
  }
  // A part enters the state with an upgrade.
  const stateOf = (name: string, { initial }: Restorer): unknown =>
    name in (state as object) ? (state as Record<string, unknown>)[name] : initial
  return Object.entries(parts ?? {})
    .map(([name, part]) => findUnrestorable(part, stateOf(name, part), `${path}.${name}`))
    .find((error) => error !== undefined)
}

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
    const isRestored = RESTORED.test(String((constructor as PropertyDescriptor).value))
    const hasMethods = Object.values(members).some(
      (member) => 'get' in member || typeof member.value === 'function',
    )
    verdicts.set(prototype, !isRestored && (hasMethods || addsMethods(prototypeOf(prototype))))
  }
  return verdicts.get(prototype)!
}

const classOf = (prototype: object): string => prototype.constructor?.name || 'without a name'
