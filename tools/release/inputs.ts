import { isSpec, Reach } from './reach.ts'
import { hashOf, type Tree } from './tree.ts'

const PRODUCT =
  /^(lib|operators|node|adapters|extensions|kv|cli|tools\/build)\/|^(package|ts)[^/]*$/

/** Hashes what each kind of check can read. A file counts unless a rule here leaves it out. */
export class Inputs {
  readonly #reach: Reach
  #besideSpecs: string | undefined

  constructor(private readonly tree: Tree) {
    this.#reach = new Reach(tree)
  }

  everything(): string {
    return this.tree.hashOf(this.tree.paths)
  }

  /** The sources of `dist`, with the settings of the build and the dependencies. */
  product(): string {
    return this.#matching((path) => PRODUCT.test(path))
  }

  /** For a tool that reads neither specs nor the manual. */
  productAndTools(): string {
    return this.#matching((path) => !/^(spec|docs|\.github)\/|^[^/]*\.md$/.test(path))
  }

  outsideOfSpecs(): string {
    return this.#matching((path) => !path.startsWith('spec/'))
  }

  /** For a spec, or a tool that runs specs: everything except the content of the spec files that it cannot reach. */
  reachedFrom(entry: string): string {
    const { paths } = this.tree
    this.#besideSpecs ??= hashOf([this.#matching((path) => !isSpec(path)), ...paths])
    const specs = [...this.#reach.from(entry)].filter(isSpec)
    return hashOf([this.#besideSpecs, this.tree.hashOf(specs)])
  }

  #matching(isInput: (path: string) => boolean): string {
    return this.tree.hashOf(this.tree.paths.filter(isInput))
  }
}
