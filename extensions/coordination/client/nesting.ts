// Finds a call that waits for the function in which it was made.

import type { AsyncLocalStorage } from 'node:async_hooks'
import { Subscription } from 'rxjs'
import type { Boundary } from 'rxraft/internal'
import { runtime } from '../ambient.ts'
import type { LockKind } from '../protocol.ts'
import type { Link } from './link.ts'

/** A function that does not await the call may still end in this time. */
const WARN_AFTER_MS = 3_000

/** Something that only one function has at a time. */
export interface Resource {
  readonly kind: LockKind | 'shared'
  readonly name: string
}

interface Holder extends Resource {
  readonly isHolding: () => boolean
}

const WARNINGS: Record<Resource['kind'], (name: string) => string> = {
  lock: (name) =>
    `a hold of the lock ${name} waits for the function that called it, which has that lock. Locks are not reentrant, ` +
    'so this is a deadlock if the function awaits the call: remove the inner hold. If it does not, pass { wait: Infinity }',
  leader: (name) =>
    `a run of the leader ${name} was started inside the service of that leader, and cannot begin while that leads: remove the inner run`,
  shared: (name) =>
    `an update of the shared value ${name} waits for the function that called it, which belongs to another update of that value. ` +
    'This is a deadlock if the function awaits the call: make both changes in one update',
}

/** The holders in whose asynchronous context code runs. A browser has none. */
let holders: AsyncLocalStorage<readonly Holder[]> | undefined
const hooks = runtime?.getBuiltinModule?.('node:async_hooks')

/** By node or client, and not by name: an application may have a lock for each invoice. */
const warned = new WeakMap<Boundary, readonly Resource['kind'][]>()

const outerHolders = (): Holder[] => holders?.getStore()?.filter((it) => it.isHolding()) ?? []

/** Calls a function that has the resource for as long as `isHolding` says so. */
export function runHolding<T>(
  { kind, name }: Resource,
  isHolding: () => boolean,
  call: () => T,
): T {
  if (hooks === undefined) return call()
  holders ??= new hooks.AsyncLocalStorage()
  return holders.run([...outerHolders(), { kind, name, isHolding }], call)
}

/**
 * Warns if the calling code has the resource itself, and keeps it. Unsubscribe when the waiting is over.
 * It cannot refuse the call, because one that is not awaited gets its turn.
 */
export function warnIfNested(link: Link, { kind, name }: Resource): Subscription {
  const outer = outerHolders().find((it) => it.kind === kind && it.name === name)
  if (outer === undefined) return Subscription.EMPTY
  return link.scheduler.schedule(() => {
    const kinds = warned.get(link.boundary) ?? []
    if (!outer.isHolding() || kinds.includes(kind)) return
    warned.set(link.boundary, [...kinds, kind])
    link.warn('nested-wait', WARNINGS[kind](JSON.stringify(name)))
  }, WARN_AFTER_MS)
}
