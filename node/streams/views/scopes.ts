export type Selector<T = unknown> = (state: unknown) => T

interface Scope {
  readonly narrow: Selector
  readonly selector: Selector
}

const SCOPE = /* @__PURE__ */ Symbol.for('rxraft.scope')

/** Turns the selector of a part into one of the whole state, which runs only if that part has changed. */
export const scoped = <T>(narrow: Selector, selector: Selector<T>): Selector<T> =>
  Object.assign((state: unknown) => selector(narrow(state)), { [SCOPE]: { narrow, selector } })

export const scopeOf = (selector: Selector): Scope | undefined =>
  (selector as { readonly [SCOPE]?: Scope } | undefined)?.[SCOPE]
