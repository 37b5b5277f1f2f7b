import type { Index } from '../../../../lib/protocol/types.ts'
import type { Request } from '../observation.ts'

/** The value of a key from an entry on. */
interface Version {
  readonly index: Index
  readonly value: string
}

/** History of the store's values, from applying all commands. */
export class Versions {
  readonly #versions = new Map<string, Version[]>()

  get keys(): Iterable<string> {
    return this.#versions.keys()
  }

  valueAt(key: string, index: Index): string | undefined {
    return this.#versions.get(key)?.findLast((version) => version.index <= index)?.value
  }

  apply(index: Index, request: Request): void {
    const versions = this.#versions.get(request.key) ?? []
    const value = written(versions.at(-1)?.value, request)
    if (value === undefined) return
    versions.push({ index, value })
    this.#versions.set(request.key, versions)
  }

  /** Index of the first entry after which the key has this value; 0 for no value. */
  firstWith(key: string, value: string | undefined): Index | undefined {
    if (value === undefined) return 0
    return this.#versions.get(key)?.find((version) => version.value === value)?.index
  }

  /**
   * Index of the last entry after which the key has this value: `Infinity` if it still has, `undefined` if it
   * never had.
   */
  lastWith(key: string, value: string | undefined): Index | undefined {
    const versions = this.#versions.get(key) ?? []
    const at =
      value === undefined ? -1 : versions.findLastIndex((version) => version.value === value)
    if (at < 0 && value !== undefined) return undefined
    const next = versions[at + 1]
    return next === undefined ? Infinity : next.index - 1
  }
}

/** The new value of a key; `undefined` if the command does not change it. */
function written(before: string | undefined, request: Request): string | undefined {
  switch (request.type) {
    case 'put':
      return request.value
    case 'append':
      return (before ?? '') + request.value
    case 'cas':
      return (request.expected ?? undefined) === before ? request.value : undefined
    case 'get':
      return undefined
  }
}
