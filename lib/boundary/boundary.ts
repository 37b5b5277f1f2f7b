import { throwError, type Observable, type SchedulerLike } from 'rxjs'
import { Stopped } from '../protocol/errors.ts'
import type { Millis } from '../protocol/types.ts'
import { findIgnored } from './arguments.ts'
import { AwaitWatch } from './awaitWatch.ts'
import { copierOf, type Copy } from './copies.ts'
import { Endings, type Ending } from './endings.ts'
import type { Row, Rows } from './row.ts'
import { SelfWaits, type Handler } from './selfWaits.ts'
import { isUnwatched, pipeUnwatched } from './unwatched.ts'

/** The node or client behind a boundary. A client has only the first two. */
export interface Host {
  readonly scheduler: SchedulerLike
  /** The option of that name. `false` turns off the warning about an awaited Observable. */
  readonly strict?: boolean | undefined
  /** Has the cause, once the node has failed. */
  readonly failure?: () => ErrorOptions | undefined
  /** Whether a stop refuses new commands and queries. */
  readonly isRefusing?: () => boolean
  /** Default: `console.warn`. */
  readonly report?: (code: string, message: string) => void
  /** Copies a command that is more than plain data. */
  readonly recode?: Copy
}

/** An object with public members. */
export interface Owner {
  /** Such as `node` or `queue`. */
  readonly name: string
  /** Warns of an unknown option of a method such as `node.apply`, or throws. */
  readonly checkNames: (method: string, options: object) => void
  /** Milliseconds between the attempts of a call that keeps failing. Default: none. */
  readonly pause?: Millis | undefined
}

type Method = (...values: unknown[]) => unknown

/** A spread keeps this key, so a wrapper of a node has its boundary. */
const KEY = /* @__PURE__ */ Symbol.for('rxraft.boundary')

/** Returns the boundary of a node, a replica or a client. For rxraft's own entry points: it may change in any release. */
export const boundaryOf = (target: object): Boundary | undefined =>
  (target as { readonly [KEY]?: Boundary })[KEY]

/**
 * Stands between a node or client and its application, and gives each public member the laws of docs/internals/laws.md.
 * For rxraft's own entry points: it may change in any release.
 */
export class Boundary {
  readonly #endings: Endings
  readonly #awaits: AwaitWatch
  readonly #selfWaits: SelfWaits
  readonly #inner = new WeakMap<object, unknown>()
  readonly #warned = new Set<string>()

  constructor(private readonly host: Host) {
    const { scheduler, failure = () => undefined, report = (_, text) => warn(text) } = host
    this.#endings = new Endings(scheduler, failure)
    this.#awaits = new AwaitWatch(scheduler, (text) => report('never-subscribed', text))
    this.#selfWaits = new SelfWaits(scheduler, (text) => report('stop-cut-short', text))
  }

  /** The option `strict` of the node or client. */
  get isStrict(): boolean | undefined {
    return this.host.strict
  }

  /** Whether the failure of the node has reached a subscriber or a caller. */
  get hasDeliveredFailure(): boolean {
    return this.#endings.hasDeliveredFailure
  }

  /** Returns those members that have a row, as the application gets them. */
  guard<T extends object>(owner: Owner, rows: Rows, members: T): T {
    const guarded: Record<string, unknown> = {}
    for (const key in rows) {
      const member = (members as Record<string, unknown>)[key]
      guarded[key] =
        typeof member === 'function'
          ? this.#method(owner, key, rows[key]!, member as Method)
          : this.#property(owner, key, rows[key]!, member)
    }
    return guarded as T
  }

  /** Lets `boundaryOf` find this boundary. */
  mark<T extends object>(target: T): T {
    return Object.assign(target, { [KEY]: this })
  }

  /** Returns a member for the use of rxraft itself. It copies and delays nothing, and its errors reach no application. */
  inner<T>(member: T): T {
    return (this.#inner.get(member as object) as T | undefined) ?? member
  }

  /** Returns a node or client with the `inner` of each member. */
  innerOf<T extends object>(target: T): T {
    const members = Object.entries(target).map(([key, member]) => [
      key,
      this.inner<unknown>(member),
    ])
    return Object.fromEntries(members) as T
  }

  /** Calls a handler, so that it does not wait for itself if it awaits the stop of this node. */
  runHandler<T>(handler: Handler, call: () => T): T {
    return this.host.isRefusing === undefined ? call() : this.#selfWaits.run(handler, call)
  }

  /** Runs `work` a turn after the errors and results that are held now, if there may be any. */
  afterHeld(work: () => void): void {
    this.#endings.afterHeld(work)
  }

  /** The error for a new call, if the node refuses it. */
  refusal({ refuses }: Pick<Row, 'refuses'>): Stopped | undefined {
    if (refuses === 'never') return undefined
    const failure = this.host.failure?.()
    const isRefused = failure !== undefined || (refuses && this.host.isRefusing?.())
    return isRefused ? new Stopped('none', failure) : undefined
  }

  /** Gives the warnings that are still due, because the node or client ends. */
  close(): void {
    this.#awaits.stop()
  }

  /** Returns the Observable of one row, as the application gets it. */
  observable<T>(name: string, row: Row, source$: Observable<T>): Observable<T> {
    return this.#wrapperOf(
      { name, checkNames: () => undefined },
      name,
      row,
    )(source$) as Observable<T>
  }

  #property(owner: Owner, key: string, row: Row, member: unknown): unknown {
    const guarded = this.#wrapperOf(owner, `${owner.name}.${key}`, row)(member)
    if (guarded !== member) this.#inner.set(guarded as object, member)
    return guarded
  }

  #method(owner: Owner, key: string, row: Row, method: Method): Method {
    const name = `${owner.name}.${key}`
    const { kind, takes = 0, hasOptions } = row
    const inner = this.#refusing(row, method)
    const wrap = this.#wrapperOf(owner, `${name}()`, row)
    const guarded: Method = (...values) => {
      try {
        if (values.length > takes) {
          this.#warnOnce(name, findIgnored(row, values))
          if (hasOptions && values[takes] !== undefined) owner.checkNames(name, values[takes]!)
        }
        return wrap(inner(...values))
      } catch (error) {
        if (kind === 'promise') return wrap(Promise.reject(error as Error))
        throw error === this.host.failure?.()?.cause ? (this.refusal({}) ?? error) : error
      }
    }
    this.#inner.set(guarded, inner)
    return guarded
  }

  /** Decides at the call, so a second subscription to an earlier proposal keeps its outcome. */
  #refusing(row: Row, method: Method): Method {
    const { kind } = row
    if (kind !== 'call' && kind !== 'promise' && kind !== 'iterable') return method
    return (...values) => {
      const refusal = this.refusal(row)
      if (refusal === undefined) return method(...values)
      if (kind === 'call') return throwError(() => refusal)
      const reject = () => Promise.reject(refusal)
      return kind === 'promise' ? reject() : { [Symbol.asyncIterator]: () => ({ next: reject }) }
    }
  }

  #wrapperOf(owner: Owner, name: string, row: Row): (result: unknown) => unknown {
    const copier = () => copierOf(row, this.host.recode)
    // The result of a method goes by the name of that method, as in `queue.add`.
    const inner = { ...owner, name: /(\w+)\(\)$/.exec(name)?.[1] ?? name }
    const membersOf = (result: unknown) =>
      row.members && this.guard(inner, row.members, result as object)
    switch (row.kind) {
      case 'plain':
        return (result) => membersOf(result) ?? result
      case 'iterable':
        return (result) => this.#iterable(result as AsyncIterable<unknown>, true)
      case 'promise': {
        const copy = copier()
        return (result) => {
          const promise = this.#endings.promise(result as Promise<unknown>, true, copy)
          return row.waitsForHandlers ? this.#selfWaits.watch(name.slice(0, -2), promise) : promise
        }
      }
      case 'call':
      case 'stream': {
        const isCall = row.kind === 'call'
        const ending = { isCall, pause: isCall ? owner.pause : undefined, copier }
        const { instead = 'call subscribe() on it' } = row
        const isWatched = instead !== false && this.host.strict !== false
        const warning = `${name} was awaited, but it ${name.endsWith(')') ? 'returns' : 'is'} an Observable, which does nothing until you subscribe: ${instead}`
        return (result) => {
          const guarded$ = this.#observable(result as Observable<unknown>, ending)
          if (row.members !== undefined)
            Object.assign(guarded$, membersOf(result), this.#iterable(result as never, false))
          return isWatched ? this.#awaits.watch(guarded$, warning) : guarded$
        }
      }
    }
  }

  #observable(source$: Observable<unknown>, ending: Ending): Observable<unknown> {
    return isUnwatched(source$)
      ? pipeUnwatched(source$, (inner$) => this.#endings.observable(inner$, ending))
      : this.#endings.observable(source$, ending)
  }

  #iterable(source: Partial<AsyncIterable<unknown>>, isCall: boolean): object | undefined {
    const iterate = (): AsyncIterableIterator<unknown> => {
      const iterator = source[Symbol.asyncIterator]!()
      return {
        next: () => this.#endings.promise(iterator.next(), isCall),
        ...(iterator.return && { return: iterator.return.bind(iterator) }),
        ...(iterator.throw && { throw: iterator.throw.bind(iterator) }),
        [Symbol.asyncIterator]() {
          return this
        },
      }
    }
    return source[Symbol.asyncIterator] && { [Symbol.asyncIterator]: iterate }
  }

  /** Never throws: `map(node.apply)` passes an index and an array, and has always worked. */
  #warnOnce(name: string, problem: string | undefined): void {
    if (problem === undefined || this.#warned.has(name)) return
    this.#warned.add(name)
    warn(`${name} ${problem}`)
  }
}

const warn = (text: string): void => console.warn(`rxraft: ${text}`)
