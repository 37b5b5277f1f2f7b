import { isObservable, noop, Subscription, type Observable } from 'rxjs'
import { ResultLost } from '../../../adapters/client/protocol/errors.ts'
import { messageOf } from '../../../lib/protocol/errors.ts'
import { callSafely } from '../../../lib/support/report.ts'
import type { Call } from './caller.ts'
import { Errors } from './errors.ts'
import { ITEM, Outbox, readItems, type ItemCode } from './items.ts'
import { RULES, type Rules } from './values/parts.ts'
import { weightOf, type CalleeWire } from './wire.ts'

/** With so many bytes that the application has not received, the node waits for it. */
const MAX_UNRECEIVED = 64 * 2 ** 20

/** Only these calls can fail for a result. A stream of commits goes on. */
const QUERIES = new Set(['node.query', 'liveQuery'])
const COMMANDS = new Set(['apply', 'watchApply', 'propose', 'submissions.submit'])

/** The side of the link in the node's thread: calls the members of `root` by their paths. */
export class Callee {
  readonly errors = new Errors()
  /** Set it before the first frame can arrive. */
  root: object = {}
  readonly #open = new Map<number, Subscription>()
  readonly #outbox: Outbox
  readonly #replies: Outbox
  readonly #paths = new Map<string, readonly string[]>()
  #posted = 0
  #pauses = { after: Infinity, notify: noop }

  constructor(readonly wire: CalleeWire) {
    const post = (frame: Uint8Array): void => {
      this.#posted += weightOf(frame)
      wire.post(frame)
    }
    const hasRoom = (): boolean => this.#posted - this.received <= MAX_UNRECEIVED
    this.#outbox = new Outbox(wire, post, () => hasRoom() || this.waitUntil(hasRoom))
    this.#replies = new Outbox(wire, (frame) => wire.reply(frame))
    wire.listen((frame) => readItems(frame, this.errors, this.#onItem))
  }

  /** About the bytes of all items so far. */
  get sent(): number {
    return this.#posted + this.#outbox.size
  }

  /** How far the application has come. It has everything once this is `sent`. */
  get received(): number {
    return this.#posted - ((this.#posted - this.wire.received) >>> 0)
  }

  /** Pauses the node. The application's calls still arrive, because it may block for a reply. */
  waitUntil(isDone: () => boolean): void {
    const isOver = (): boolean => (this.#outbox.flush(), isDone())
    if (this.wire.waitUntil(isOver, this.#pauses.after)) return
    this.#pauses.notify()
    this.wire.waitUntil(isOver)
  }

  /** Calls `notify` within each pause that has lasted so many milliseconds. */
  watchPauses(after: number, notify: () => void): void {
    this.#pauses = { after, notify }
  }

  readonly #onItem = (code: ItemCode, id: number, value: unknown): void => {
    const call = value as Call
    if (code === ITEM.cancel) return this.#open.get(id)?.unsubscribe()
    if (code === ITEM.tell) return callSafely(() => this.#call(call))
    if (code === ITEM.open || code === ITEM.apply) return this.#serve(id, call)
    if (code === ITEM.ask) this.#serve(id, call, this.#replies)
    else {
      const early: unknown[] = []
      this.#serve(id, call, this.#outbox, early)
      this.#send(this.#replies, ITEM.last, id, early, call[0])
    }
    this.#outbox.flush()
    this.#replies.flush()
  }

  #call([path, ...values]: Call): unknown {
    if (!this.#paths.has(path)) this.#paths.set(path, path.split('.'))
    let [owner, member]: unknown[] = [undefined, this.root]
    for (const key of this.#paths.get(path)!) member = Reflect.get((owner = member) as object, key)
    return typeof member === 'function' ? Reflect.apply(member, owner, values) : member
  }

  #serve(id: number, call: Call, outbox = this.#outbox, early?: unknown[]): void {
    const path = call[0]
    const last = (value: unknown): void => void this.#send(outbox, ITEM.last, id, value, path)
    const fail = (error: unknown): void => this.#fail(outbox, id, error)
    try {
      const result = this.#call(call)
      if (result instanceof Promise) result.then(last, fail)
      else if (isObservable(result)) this.#subscribe(id, path, result, early)
      else last(result)
    } catch (error) {
      fail(error)
    }
  }

  #subscribe(id: number, path: string, source$: Observable<unknown>, early?: unknown[]): void {
    const [outbox, running] = [this.#outbox, new Subscription(() => this.#open.delete(id))]
    this.#open.set(id, running)
    const subscription = source$.subscribe({
      next: (value) => {
        if (early !== undefined) early.push(value)
        else if (!this.#send(outbox, ITEM.next, id, value, path)) running.unsubscribe()
      },
      error: (error: unknown) => (this.#fail(outbox, id, error), running.unsubscribe()),
      complete: () => (outbox.add(ITEM.complete, id, null, path), running.unsubscribe()),
    })
    early = undefined
    running.add(subscription)
  }

  /** Returns false if an error has crossed in place of the value. */
  #send(outbox: Outbox, code: ItemCode, id: number, value: unknown, path: string): boolean {
    try {
      outbox.addValue(code, id, value, rulesOf(path))
      return true
    } catch (error) {
      this.#fail(outbox, id, QUERIES.has(path) ? error : new ResultLost(0, messageOf(error)))
      return false
    }
  }

  #fail(outbox: Outbox, id: number, error: unknown): void {
    outbox.addValue(ITEM.error, id, this.errors.pack(error), RULES.ofStream)
  }
}

function rulesOf(path: string): Rules {
  if (QUERIES.has(path)) return RULES.ofQuery
  return COMMANDS.has(path) ? RULES.ofCommand : RULES.ofStream
}
