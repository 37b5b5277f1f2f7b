import { isInstance } from '../protocol/support/values.ts'
import { NotReplicable } from './errors.ts'
import { MAX_DEPTH } from './format.ts'
import type { Loss } from './losses.ts'

/** A container whose parts are being written. */
export interface OpenContainer {
  readonly parent: OpenContainer | undefined
  readonly depth: number
  readonly container: object
  /** The names of the parts. `undefined` for arrays, sets and maps. */
  readonly keys: readonly string[] | undefined
  /** Whether each name is written before its part. Without `keys`, the parts are names. */
  readonly isNamed: boolean
  readonly parts: Readonly<Record<PropertyKey, unknown>>
  /** A large map or set is not copied into `parts`. These give them, in turns. */
  readonly sources: readonly Iterator<unknown>[] | undefined
  readonly size: number
  /** Parts that were begun. */
  nextPart: number
}

/** The error of the part that is being written, with its path. */
export const notReplicable = (
  name: string,
  open: OpenContainer | undefined,
  what: string,
): NotReplicable => new NotReplicable(name + pathTo(open), `${what} cannot be replicated`)

/** The same for an object whose data would not arrive. */
export const lost = (
  name: string,
  open: OpenContainer | undefined,
  { key, what }: Loss,
): NotReplicable =>
  new NotReplicable(
    name + pathTo(open) + (key === undefined ? '' : formatKey(key)),
    `${what} cannot be replicated: send plain data, such as an object with the fields that you need`,
  )

/** The error of a value with too many containers inside each other. Most often it contains itself. */
export function tooDeep(name: string, open: OpenContainer | undefined): NotReplicable {
  const all = containersFrom(open)
  const seen = new Set<object>()
  const again = all.find(({ container }) => seen.size === seen.add(container).size)
  return again === undefined
    ? new NotReplicable(
        name,
        `more than ${MAX_DEPTH} values inside each other cannot be replicated`,
      )
    : notReplicable(name, again.parent, 'a value that contains itself')
}

/** Returns the outermost container first. */
function containersFrom(open: OpenContainer | undefined): readonly OpenContainer[] {
  const all: OpenContainer[] = []
  for (let container = open; container !== undefined; container = container.parent) {
    all.push(container)
  }
  return all.reverse()
}

const pathTo = (open: OpenContainer | undefined): string =>
  containersFrom(open).map(formatStep).join('')

function formatKey(key: PropertyKey): string {
  if (typeof key !== 'string') return `[${String(key)}]`
  return /^#?[\p{L}_$][\p{L}\d_$]*$/u.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`
}

function formatStep({ container, keys, parts, nextPart }: OpenContainer): string {
  const key = keys?.[nextPart - 1]
  if (key !== undefined) return formatKey(key)
  if (!isInstance(container, Map)) return `[${nextPart - 1}]`
  // `parts` has keys and values in turns.
  const position = Math.ceil(nextPart / 2) - 1
  if (nextPart % 2 === 1) return `.keys[${position}]`
  const name = parts[nextPart - 2]
  return typeof name === 'string' ? `.get(${JSON.stringify(name)})` : `.values[${position}]`
}
