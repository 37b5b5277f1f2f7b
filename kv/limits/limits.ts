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
  timer,
  type Observable,
} from 'rxjs'
import { boundaryOf, type OwnLimit } from 'rxraft/internal'
import { describeSpace } from '../coordination/space.ts'
import {
  memoryUsageOf,
  type LimitUsage,
  type MemoryUsage,
} from '../../extensions/admin/limitUsage.ts'
import type { LogLine } from '../../extensions/admin/monitoring/logLine.ts'
import { formatBytes, formatList } from '../../extensions/admin/overview/view/format.ts'
import type { StoreNode } from '../store/types.ts'
import { compactNearLimit } from './compaction.ts'
import { watchDisk } from './disk.ts'
import { allowHeapGrowth } from './heapGrowth.ts'
import { memoryForSizes, sizesWithin, type Sizes } from './sizes.ts'

export interface LimitOptions {
  /** Bytes of heap and buffers from which puts are refused. Default: 90 % of the host's or container's memory, for the whole process. */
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

/** Milliseconds between two looks at the node's figures. */
const LOOK_INTERVAL = 200

/** Beyond its limit by this factor, a server has used much of the room that it keeps. */
const CRITICAL = 1.04

const LIMIT_NAMES = {
  heap: 'heap (--max-old-space-size of Node.js)',
  container: 'memory (that of its host or container)',
  flag: 'memory (--max-memory)',
}

type Node = Pick<StoreNode, 'status$' | 'snapshot' | 'query' | 'scheduler' | 'tools'>

/** Keeps a server from running out of memory or disk space. Its node watches the memory. */
export class Limits {
  readonly sizes: Sizes
  /** For the option of the node, which reports it to the leader. */
  readonly full$: Observable<boolean>
  /** For the node's watch and its gate. */
  readonly ownLimit: OwnLimit

  readonly #growthLimit: number
  readonly #usage$: BehaviorSubject<LimitUsage>
  /** The full servers, while this one leads. */
  #full: readonly NodeId[] = []
  #node: Node | undefined
  #space = { text: '', until: 0 }

  constructor(
    private readonly options: LimitOptions & { readonly id: NodeId; readonly data: string },
  ) {
    const { maxDisk, maxMemory } = options
    const memory = memoryForSizes(maxMemory)
    this.sizes = sizesWithin(memory, maxDisk, maxMemory)
    this.#growthLimit = Math.min(memory.heap, memory.total)
    this.#usage$ = new BehaviorSubject<LimitUsage>({ memory: this.#memory(), disk: null })
    this.full$ = this.#usage$.pipe(
      map(({ disk }) => disk?.isFull === true),
      distinctUntilChanged(),
    )
    this.ownLimit = {
      maxMemory,
      refusal: (server) => this.refusal([server])!,
      warning: () =>
        `${options.id} is near its limit of ${this.#memoryLimit()}. Delete keys, or raise the limit`,
    }
  }

  /** The latest measurement. */
  usage(): LimitUsage {
    return { memory: this.#memory(), disk: this.#usage$.value.disk }
  }

  /** Whether this server has gone on growing although it is full, and is about to die. */
  isCritical(): boolean {
    const { used, limit, isFull, kind } = this.#memory()
    return isFull && kind !== 'flag' && used >= CRITICAL * limit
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
  watch(node: Node): Observable<LogLine> {
    this.#node = node
    const { data, maxDisk } = this.options
    const measured$ = combineLatest([
      maxDisk === undefined ? of(null) : watchDisk(data, maxDisk),
      timer(0, LOOK_INTERVAL).pipe(tap(() => allowHeapGrowth(this.#growthLimit))),
    ]).pipe(tap(([disk]) => this.#usage$.next({ memory: this.#memory(), disk })))
    // The node's own `status$` would copy the status in each step.
    const status$ = boundaryOf(node)?.inner(node, 'status$') ?? node.status$
    const reported$ = status$.pipe(
      tap(({ role, full }) => (this.#full = role === 'leader' ? full : [])),
      catchError(() => EMPTY),
    )
    const compacted$ = compactNearLimit(node, this.#usage$)
    const changed$ = this.#usage$.pipe(
      map(({ memory, disk }) => memory.isFull || disk?.isFull === true),
      distinctUntilChanged(),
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

  #memory(): MemoryUsage {
    const usage = memoryUsageOf(this.#node?.tools)
    const isByFlag = usage.kind === 'container' && this.options.maxMemory !== undefined
    return isByFlag ? { ...usage, kind: 'flag' } : usage
  }

  #memoryLimit(): string {
    const { limit, kind = 'heap' } = this.#memory()
    return `${formatBytes(limit)} of ${LIMIT_NAMES[kind]}`
  }

  #describeSpace(): string {
    const now = performance.now()
    if (now >= this.#space.until)
      this.#space = { text: describeSpace(this.#node!, false), until: now + SPACE_INTERVAL }
    return this.#space.text
  }

  #reason(): string {
    const { disk } = this.#usage$.value
    const limit = disk?.isFull
      ? `${formatBytes(disk.limit)} of disk space (--max-disk)`
      : this.#memoryLimit()
    return `${this.options.id} is at its limit of ${limit}`
  }
}
