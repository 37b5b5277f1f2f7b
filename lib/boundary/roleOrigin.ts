// Leads from a role to the node that has emitted it, whatever operators lie between.
import { Observable } from 'rxjs'
import type { Term } from '../protocol/types.ts'

/** What the work of a leader needs to know of its node, before it begins and after a failed call. */
export interface RoleOrigin {
  readonly isStopping?: (() => boolean) | undefined
  /** Emits before a stop or a failure refuses the first call, and at once from then on. */
  readonly refusing$?: Observable<unknown> | undefined
  /** Emits once no later role is on its way from the node's thread. A node in this thread has none. */
  readonly upToDate$?: Observable<unknown> | undefined
  /**
   * Emits how many batches the node has refused as the leader of `term`. If that is more than `known`, it first waits for
   * the end of a transfer. Completes without a value once that leadership is over, or the node stops.
   */
  readonly refusalsIn?: ((term: Term, known: number) => Observable<number>) | undefined
}

interface Role {
  readonly role: string
  readonly term: Term
}

const ORIGINS = /* @__PURE__ */ Symbol.for('rxraft.origins')

type Origins = WeakMap<Role, RoleOrigin>

/** All copies of the package share it. A property would cost a leader a new shape in V8 for each status. */
const origins = (): Origins => ((globalThis as { [ORIGINS]?: Origins })[ORIGINS] ??= new WeakMap())

/** An operator such as `map` makes another object of this one. */
let emitting: Role | undefined

/** Each subscriber must have its own copy of a role. */
export const withOrigin = <T>(role$: Observable<T>, origin: RoleOrigin): Observable<T> =>
  new Observable((subscriber) => {
    const next = (value: T): void => {
      const role = value as Role
      if (role.role !== 'leader') return subscriber.next(value)
      const outer = emitting
      origins().set((emitting = role), origin)
      try {
        subscriber.next(value)
      } finally {
        emitting = outer
      }
    }
    const error = (cause: unknown): void => subscriber.error(cause)
    return role$.subscribe({ next, error, complete: () => subscriber.complete() })
  })

/** Call it when the role arrives. A role that a test has drawn has no origin. */
export const originOf = (role: Role): RoleOrigin | undefined =>
  origins().get(role) ?? (emitting?.term === role.term ? origins().get(emitting) : undefined)
