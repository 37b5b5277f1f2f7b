import { posix } from 'node:path'
import { literalsOf } from './literals.ts'
import type { Tree } from './tree.ts'

export const isSpec = (path: string): boolean => /^spec\/.*\.spec\.ts$/.test(path)

/**
 * Finds the spec files that a program may import, read or run. It follows every literal that can name
 * a file, a folder or a pattern, and so errs towards too many.
 */
export class Reach {
  readonly #named = new Map<string, readonly string[]>()
  readonly #specs: readonly string[]

  constructor(private readonly tree: Tree) {
    this.#specs = tree.paths.filter(isSpec)
  }

  /** Includes the entry, and the programs on the way. */
  from(entry: string): ReadonlySet<string> {
    const reached = new Set([entry])
    for (const path of reached) for (const next of this.#namedIn(path)) reached.add(next)
    return reached
  }

  #namedIn(file: string): readonly string[] {
    if (!this.#named.has(file)) {
      const literals = new Set(literalsOf(file, this.tree.codeOf(file) ?? ''))
      this.#named.set(file, [...new Set([...literals].flatMap((it) => this.#meantBy(it, file)))])
    }
    return this.#named.get(file)!
  }

  #meantBy(literal: string, file: string): readonly string[] {
    const path = /^\.\.?\//.test(literal) ? posix.join(posix.dirname(file), literal) : literal
    if (this.tree.codeOf(path) !== undefined) return [path]
    // A regular expression for the names of specs may match any of them.
    if (literal.includes('\\.spec')) return this.#specs
    const names = literal.match(/[\w*./-]*\.spec\b/g) ?? []
    if (names.length > 0)
      return names.flatMap((name) => matching(this.#specs, globOf(name.replace(/.*\.\//, ''))))
    const [folder] = /(?<=^|\s|\*\/|^\.\/)spec(\/[\w*./-]*|$)/.exec(path) ?? []
    return folder === undefined ? [] : matching(this.tree.paths, `^${globOf(folder)}`)
  }
}

const globOf = (text: string): string => text.replaceAll('.', '\\.').replace(/(\*\/?)+/g, '.*')

function matching(paths: readonly string[], source: string): string[] {
  const pattern = new RegExp(source)
  return paths.filter((path) => pattern.test(path))
}
