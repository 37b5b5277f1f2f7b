import type { SchedulerLike } from 'rxjs'
import { isInstance, isPlainObject } from '../../../lib/protocol/support/values.ts'
import type { Reporting } from '../../notices/notices.ts'
import type { Application } from './application.ts'

/** At this time for each command, a cluster makes fewer than 2,000 writes a second. */
const SLOW_MS = 0.5
const LARGE_ITEMS = 1_000

/** A slow batch adds `SLOW_SCORE`, and any other takes 1 away. So pauses of the process alone never reach the limit. */
const SLOW_SCORE = 8
const SCORE_LIMIT = 16 * SLOW_SCORE

/** The search for a copy ends after this many changed objects. */
const MAX_SEARCHED = 64

type Apply = Application<never, unknown>['apply']

/** Wraps `apply`, and warns once if commands are slow and replace a large collection. Reads the clock twice a batch. */
export function warnOfSlowCopies(
  apply: Apply,
  application: Pick<Application<never, unknown>, 'view'>,
  { scheduler, notices }: Reporting & { readonly scheduler: SchedulerLike },
): Apply {
  let score = 0
  return (batch) => {
    const hasCommands = batch.kind === 'command' || batch.kind === 'request'
    if (!hasCommands || score >= SCORE_LIMIT) return apply(batch)
    const before = application.view.state
    const start = scheduler.now()
    const applied = apply(batch)
    const ms = (scheduler.now() - start) / batch.count
    const copy = ms < SLOW_MS ? undefined : findCopy(before, application.view.state)
    score = copy === undefined ? Math.max(0, score - 1) : score + SLOW_SCORE
    if (copy !== undefined && score >= SCORE_LIMIT) {
      notices.report(
        'slow-commands',
        `commands take ${ms.toFixed(1)} ms each, and copy state${copy.path}, ${copy.kind} of ${copy.size} items: ` +
          "keep them in a Table of 'rxraft/table', which changes in microseconds at any size. See docs/guide/tables.md",
      )
    }
    return applied
  }
}

interface Collection {
  readonly kind: string
  readonly size: number
  readonly keys: () => Iterable<unknown>
  readonly get: (key: unknown) => unknown
}

/** Finds a large collection that has taken the place of another. Looks only at what has changed. */
function findCopy(before: unknown, after: unknown): (Collection & { path: string }) | undefined {
  const changed = before === after ? [] : [{ was: before, is: after, path: '' }]
  for (const { was, is, path } of changed) {
    const [old, next] = [collectionOf(was), collectionOf(is)]
    if (old === undefined || next === undefined) continue
    if (next.size >= LARGE_ITEMS) return { ...next, path }
    for (const key of next.keys()) {
      const part = { was: old.get(key), is: next.get(key), path: path + stepTo(key) }
      const isNew = typeof part.is === 'object' && part.was !== part.is
      if (isNew && changed.length < MAX_SEARCHED) changed.push(part)
    }
  }
  return undefined
}

const stepTo = (key: unknown): string =>
  typeof key === 'string' ? `.${key}` : `[${typeof key === 'number' ? key : '…'}]`

function collectionOf(value: unknown): Collection | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  if (isInstance<Map<unknown, unknown>>(value, Map)) {
    const get = (key: unknown) => value.get(key)
    return { kind: 'a Map', size: value.size, keys: () => value.keys(), get }
  }
  // A getter could throw, and this check must not stop the node.
  const get = (key: unknown): unknown =>
    Object.getOwnPropertyDescriptor(value, key as string)?.value
  if (isInstance(value, Set)) return { kind: 'a Set', size: value.size, keys: () => [], get }
  if (Array.isArray(value))
    return { kind: 'an array', size: value.length, keys: () => value.keys(), get }
  if (!isPlainObject(value)) return undefined
  const keys = Object.keys(value)
  return { kind: 'an object', size: keys.length, keys: () => keys, get }
}
