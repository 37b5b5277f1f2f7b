// The counterpart of `takeApart.ts`.
import { NotReplicable } from '../../../../lib/codec/errors.ts'
import { prototypeOf } from '../../../../lib/protocol/support/values.ts'
import type { Errors } from '../errors.ts'
import type { Parts, Patch, Special } from './parts.ts'

/** Promises, JSON and loops look for these in any object. */
const PROBED = new Set<string | symbol>(['then', 'toJSON', 'next'])

export function putTogether([root, patches, specials]: Parts, errors: Errors): unknown {
  const made = new Map<unknown, unknown>()
  const lost = new Map<unknown, () => never>()
  const valueOf = (part: unknown): unknown =>
    lost.get(part)?.() ?? (made.has(part) ? made.get(part) : part)
  for (const special of specials) {
    if (special[0] === 'lost') lost.set(special, failing(special[1], special[2]))
    made.set(special, standInFor(special, valueOf))
  }
  for (const patch of patches) setClass(patch, errors)
  for (const { target, properties, hasSpecialMembers, unnamed } of patches) {
    for (const [sentKey, part, enumerable] of properties) {
      const [key, get] = [valueOf(sentKey) as PropertyKey, lost.get(part)]
      const content = get ? { get, set: settable(key) } : { value: valueOf(part), writable: true }
      // The `lastIndex` of a pattern can only be set.
      if (!Reflect.defineProperty(target, key, { ...content, enumerable, configurable: true }))
        Reflect.set(target, key, content.value)
    }
    if (hasSpecialMembers) replaceMembers(target, (it) => (made.has(it) ? made.get(it) : it))
    if (unnamed) guard(target, unnamed)
  }
  return root.value
}

const failing = (path: string, reason: string) => (): never => {
  throw new NotReplicable(path, reason)
}

const cannotLeave = (path: string, what: string) =>
  failing(path, `${what} cannot leave its thread: use plain data`)

/** The receiver may overwrite what it cannot read. */
const settable = (key: PropertyKey) =>
  function (this: object, value: unknown): void {
    const traits = { enumerable: true, writable: true, configurable: true }
    Object.defineProperty(this, key, { value, ...traits })
  }

function standInFor(special: Special, valueOf: (part: unknown) => unknown): unknown {
  switch (special[0]) {
    case 'lost':
      return new Proxy({}, { get: failing(special[1], special[2]) })
    case 'function': {
      const [, path, results = {}] = special
      return (argument: unknown = '') => {
        const key = '*' in results ? '*' : argument
        const isKnown = typeof key === 'string' && Object.hasOwn(results, key)
        return isKnown ? valueOf(results[key]) : cannotLeave(path, 'a function')()
      }
    }
    case 'class':
      return Object.defineProperties(function () {}, {
        name: { value: special[1] },
        prototype: { value: special[2] },
      })
    case 'registered':
      return Symbol.for(special[1])
    case 'well-known':
      return Reflect.get(Symbol, special[1])
  }
}

function setClass({ target, prototype, classes }: Patch, errors: Errors): void {
  if (classes !== undefined) {
    for (const key of Reflect.ownKeys(target)) Reflect.deleteProperty(target, key)
    const type = errors.classOf(classes)
    Object.setPrototypeOf(target, type.prototype as object)
    if (type.name === classes[0]) return
  }
  if (prototype === undefined) return
  Object.setPrototypeOf(prototype, prototypeOf(target))
  Object.setPrototypeOf(target, prototype)
}

function replaceMembers(target: object, replace: (member: unknown) => unknown): void {
  if (target instanceof Set) {
    const members = [...Set.prototype.values.call(target)] as unknown[]
    Set.prototype.clear.call(target)
    for (const member of members) Set.prototype.add.call(target, replace(member))
    return
  }
  const pairs = [...Map.prototype.entries.call(target)] as [unknown, unknown][]
  Map.prototype.clear.call(target)
  for (const [key, item] of pairs) Map.prototype.set.call(target, replace(key), replace(item))
}

/** A look for a field that the object lacks reaches its prototype, which fails if the original may have had it. */
function guard(target: object, unnamed: NonNullable<Patch['unnamed']>): void {
  const { path, symbols, isProxy } = unnamed
  const ofSymbol = (name: string) =>
    cannotLeave(`${path}[${name}]`, 'a symbol that is not of Symbol.for')
  const check = (base: object, key: string | symbol): void => {
    if (key in base || PROBED.has(key)) return
    if (typeof key === 'symbol' && symbols.includes(String(key))) ofSymbol(String(key))()
    if (typeof key === 'string' && isProxy) cannotLeave(`${path}.${key}`, 'what a proxy gives')()
  }
  const guarded = new Proxy(Object.create(prototypeOf(target)) as object, {
    get: (base, key, receiver): unknown => (check(base, key), Reflect.get(base, key, receiver)),
    has: (base, key) => (check(base, key), key in base),
  })
  Object.setPrototypeOf(target, guarded)
}
