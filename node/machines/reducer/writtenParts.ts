import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import type { Applied } from '../../../lib/types/node.ts'

/** Finds the part for a command or a query. Throws if there is none. */
type Router = (value: unknown, version: number) => { readonly name: string }

interface Handlers {
  readonly apply: object
  readonly query?: object
}

const ROUTER = /* @__PURE__ */ Symbol.for('rxraft.router')

const routerOf = (handler: { readonly [ROUTER]?: Router } | undefined) => handler?.[ROUTER]

/** Marks the functions and not their machine, because a wrapper with others may reach across parts. */
export function withRouter<M extends Handlers>(router: Router, machine: M): M {
  for (const handler of [machine.apply, machine.query!])
    Object.assign(handler, { [ROUTER]: router })
  return machine
}

/** Notes which parts of `combine` get commands. Their states cannot tell, because a reducer may change one in place. */
export class WrittenParts {
  readonly written = new Map<string, Index>()
  /** Nothing needs noting before the first live query. */
  isWanted = false
  readonly #router: Router | undefined

  constructor({ apply, query }: Handlers) {
    this.#router = routerOf(apply) === routerOf(query) ? routerOf(query) : undefined
  }

  readBy(query: unknown): readonly string[] | undefined {
    if (this.#router === undefined) return undefined
    this.isWanted = true
    return [this.#router(query, Infinity).name]
  }

  add({ results }: AppliedBatch, version: number): void {
    for (const applied of results as readonly Applied<unknown, unknown>[]) {
      this.#note(applied, applied.index, version)
      if (applied.ok) applied.nested?.forEach((inner) => this.#note(inner, applied.index, version))
    }
  }

  #note(applied: { readonly command: unknown }, index: Index, version: number): void {
    try {
      this.written.set(this.#router!(applied.command, version).name, index)
    } catch {
      // The command has reached no part.
    }
  }
}
