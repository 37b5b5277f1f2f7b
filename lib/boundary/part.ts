import type { Observable } from 'rxjs'

/** What `partsOf` returns, for any machine. */
export interface AnyPart<E = unknown> {
  readonly commits$: Observable<E>
  readonly follow: unknown
  readonly consume: unknown
}

/** Leads the operators from a part to its node. */
export interface PartLink {
  readonly node: object
  /** Makes a command or query of the whole machine. */
  readonly wrap: (command: unknown) => unknown
  /** Keeps the commits of the part, and removes its name. */
  readonly narrow: <T extends { readonly command: unknown }>(all$: Observable<T>) => Observable<T>
}

export const PART = /* @__PURE__ */ Symbol.for('rxraft.part')

export const linkOf = (target: object): PartLink | undefined =>
  (target as { readonly [PART]?: PartLink })[PART]

/** Returns the node of a part, and anything else as it is. */
export const wholeOf = <N extends object>(target: N | AnyPart): N =>
  (linkOf(target)?.node ?? target) as N
