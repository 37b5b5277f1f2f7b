import { RaftError, type NodeId } from 'rxraft'
import {
  BehaviorSubject,
  catchError,
  combineLatest,
  distinctUntilChanged,
  EMPTY,
  ignoreElements,
  map,
  merge,
  of,
  skipWhile,
  tap,
  type Observable,
} from 'rxjs'
import { boundaryOf } from 'rxraft/internal'
import { describeSpace } from '../coordination/space.ts'
import type { LimitUsage } from '../../extensions/admin/limitUsage.ts'
import type { LogLine } from '../../extensions/admin/monitoring/logLine.ts'
import { formatBytes, formatList } from '../../extensions/admin/overview/view/format.ts'
import type { StoreNode } from '../store/types.ts'
import { compactNearLimit } from './compaction.ts'
import { watchDisk } from './disk.ts'
import { memoryLimits, watchMemory, type Memory } from './memory.ts'
import { sizesWithin, type Sizes } from './sizes.ts'
import { usageOf } from './usage.ts'

export interface LimitOptions {
  /** Bytes of heap and buffers from which puts are refused. Default: 45 % of the host's or container's memory. */
  readonly maxMemory?: number
  /** Bytes of log and snapshot from which puts are refused. Default: no limit. */
  readonly maxDisk?: number
}

/** A server has reached a limit. Not retryable: a client that repeats a put would delay its own deletes. */
export class OverLimit extends RaftError {
  readonly code = 'over-limit'
}

/** Milliseconds for which refusals share one look at what uses the space. */
const SPACE_INTERVAL = 5000

/** Keeps a server from running out of memory or disk space. */
export class Limits {
  readonly sizes: Sizes
  /** For the option of the node, which reports it to the leader. */
  readonly full$: Observable<boolean>

  readonly #memory: Memory
  readonly #usage$: BehaviorSubject<LimitUsage>
  /** The full servers, while this one leads. */
  #full: readonly NodeId[] = []
  #node: Pick<StoreNode, 'query'> | undefined
  #space = { text: '', until: 0 }

  constructor(
    private readonly options: LimitOptions & { readonly id: NodeId; readonly data: string },
  ) {
    this.#memory = memoryLimits(options.maxMemory)
    this.sizes = sizesWithin(this.#memory, options.maxDisk, options.maxMemory)
    const memory = usageOf(0, this.#memory.total, false)
    this.#usage$ = new BehaviorSubject<LimitUsage>({ memory, disk: null })
    this.full$ = this.#usage$.pipe(
      map(({ memory, disk }) => memory.isFull || disk?.isFull === true),
      distinctUntilChanged(),
    )
  }

  /** The latest measurement. */
  usage(): LimitUsage {
    return this.#usage$.value
  }

  /** The error for a command that needs more space, if any server is full. Only the leader knows that by itself. */
  refusal(full = this.#full): OverLimit | undefined {
    if (full.length === 0) return undefined
    const reasons = full.map((id) =>
      id === this.options.id ? this.#reason() : `${id} is at its limit of memory or disk space`,
    )
    return new OverLimit(
      `${formatList(reasons)}: delete keys, or raise the limit${this.#describeSpace()}`,
    )
  }

  /** Measures while it is subscribed to. Emits when this server becomes full, and has space again. */
  watch(
    node: Pick<StoreNode, 'status$' | 'snapshot' | 'query' | 'scheduler'>,
  ): Observable<LogLine> {
    this.#node = node
    const { data, maxDisk } = this.options
    const measured$ = combineLatest({
      memory: watchMemory(this.#memory),
      disk: maxDisk === undefined ? of(null) : watchDisk(data, maxDisk),
    }).pipe(tap((usage) => this.#usage$.next(usage)))
    // The node's own `status$` would copy the status in each step.
    const status$ = boundaryOf(node)?.inner(node, 'status$') ?? node.status$
    const reported$ = status$.pipe(
      tap(({ role, full }) => (this.#full = role === 'leader' ? full : [])),
      catchError(() => EMPTY),
    )
    const compacted$ = compactNearLimit(node, this.#usage$)
    const changed$ = this.full$.pipe(
      skipWhile((isFull) => !isFull),
      map((isFull) => ({
        code: isFull ? 'over-limit' : 'below-limit',
        message: isFull
          ? `${this.#reason()}: puts are refused until you delete keys or raise the limit${describeSpace(node, true)}`
          : 'below its limits again',
      })),
    )
    return merge(changed$, merge(measured$, reported$, compacted$).pipe(ignoreElements()))
  }

  #describeSpace(): string {
    const now = performance.now()
    if (now >= this.#space.until)
      this.#space = { text: describeSpace(this.#node!, false), until: now + SPACE_INTERVAL }
    return this.#space.text
  }

  #reason(): string {
    const { memory, disk } = this.usage()
    const [{ limit }, kind] = disk?.isFull
      ? [disk, 'disk space (--max-disk)']
      : memory.limit === this.#memory.total
        ? [memory, 'memory (--max-memory)']
        : [memory, "heap (45 % of Node.js's --max-old-space-size)"]
    return `${this.options.id} is at its limit of ${formatBytes(limit)} of ${kind}`
  }
}
