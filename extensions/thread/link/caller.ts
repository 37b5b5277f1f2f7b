import { noop, Observable, type Observer } from 'rxjs'
import { Stopped } from '../../../lib/protocol/errors.ts'
import type { Errors, Thrown } from './errors.ts'
import { ITEM, Outbox, readItems, type ItemCode } from './items.ts'
import type { CallerWire } from './wire.ts'

/** The path of a member in the node's thread, such as `node.tools.peer`, and its arguments. */
export type Call = readonly [path: string, ...values: unknown[]]

/** The application's side of the link. All calls of one turn cross together, and keep their order. */
export class Caller {
  readonly #open = new Map<number, Observer<never>>()
  readonly #outbox: Outbox
  #lastId = 0
  isClosed = false

  constructor(
    readonly wire: CallerWire,
    readonly errors: Errors,
  ) {
    this.#outbox = new Outbox(wire, (frame) => wire.post(frame))
    wire.listen((frame) => readItems(frame, errors, this.#onItem))
  }

  /** Gives the observer what the member returns or emits. Returns an id for `cancel`. Throws `NotReplicable` and `Stopped`. */
  open<T>(call: Call, observer: Observer<T>, code: ItemCode = ITEM.open): number {
    if (this.isClosed) throw this.#stopped('none')
    do this.#lastId = (this.#lastId + 1) >>> 0
    while (this.#open.has(this.#lastId))
    const id = this.#lastId
    if (code === ITEM.apply) this.#outbox.addBytes(code, id, call[1] as Uint8Array)
    else this.#outbox.add(code, id, call, call[0])
    this.#open.set(id, observer)
    return id
  }

  /** The same, but it blocks until the stream has its subscriber, and returns what that has got at once. */
  openNow<T>(call: Call, observer: Observer<T>): readonly [id: number, values: readonly T[]] {
    return [this.open(call, observer, ITEM.openNow), (this.#awaitReply()?.[1] ?? []) as T[]]
  }

  cancel(id: number): void {
    if (this.#open.delete(id)) this.#outbox.add(ITEM.cancel, id, null, '')
  }

  stream<T>(...call: Call): Observable<T> {
    return new Observable((subscriber) => {
      const id = this.open(call, subscriber)
      return () => this.cancel(id)
    })
  }

  promise<T>(...call: Call): Promise<T> {
    return new Promise((next, error) => this.open(call, { next, error, complete: noop }))
  }

  /** Calls a member, and ignores its result. */
  tell(...call: Call): void {
    if (!this.isClosed) this.#outbox.add(ITEM.tell, 0, call, call[0])
  }

  /** The same, but it blocks until what the member has emitted is ready to be received. */
  tellAndWait(...call: Call): void {
    if (this.isClosed) return
    this.#outbox.add(ITEM.ask, 0, call, call[0])
    this.#awaitReply()
  }

  /** The same for a process that exits, which must not wait for ever for a thread that hangs. */
  tellLast(timeout: number, ...call: Call): void {
    if (this.isClosed) return
    this.#outbox.add(ITEM.ask, 0, call, call[0])
    this.#outbox.flush()
    if (this.wire.awaitReply(timeout) === undefined) this.isClosed = true
  }

  /** Blocks until the member has returned: no longer than a node in this thread would block. */
  ask<T>(...call: Call): T {
    if (this.isClosed) throw this.#stopped('none')
    this.#outbox.add(ITEM.ask, 0, call, call[0])
    const reply = this.#awaitReply()
    if (reply === undefined) throw this.#stopped('none')
    if (reply[0] === ITEM.error) throw this.errors.unpack(reply[1] as Thrown)
    return reply[1] as T
  }

  /** The node's thread has ended. */
  close(): void {
    this.isClosed = true
    for (const [id, observer] of this.#open)
      if (this.#open.delete(id)) observer.error(this.#stopped('unknown'))
  }

  #stopped(outcome: Stopped['outcome']): Stopped {
    return new Stopped(outcome, this.errors.failure)
  }

  #awaitReply(): readonly [ItemCode, unknown] | undefined {
    this.#outbox.flush()
    const frame = this.wire.awaitReply()
    let reply: readonly [ItemCode, unknown] | undefined
    if (frame !== undefined)
      readItems(frame, this.errors, (code, _, value) => (reply = [code, value]))
    return reply
  }

  readonly #onItem = (code: ItemCode, id: number, value: unknown): void => {
    const observer = this.#open.get(id)
    if (observer === undefined) return
    if (code === ITEM.next) return observer.next(value as never)
    this.#open.delete(id)
    if (code === ITEM.error) return observer.error(this.errors.unpack(value as Thrown))
    if (code === ITEM.last) observer.next(value as never)
    observer.complete()
  }
}
