import { noop, type Subscriber } from 'rxjs'
import { Stopped } from '../../../lib/protocol/errors.ts'
import type { Index, Millis } from '../../../lib/protocol/types.ts'
import { withItems } from '../../../lib/results/iterators.ts'
import { renewResult } from '../../../lib/results/sharedBytes.ts'
import { isWrittenAfter, type Tracked } from '../../../lib/results/tracked.ts'
import { inOwnContext } from '../../../lib/support/asyncContext.ts'
import { Holding, noMemory } from '../../../lib/support/clientMemory.ts'
import type { View } from '../../machines/driver.ts'
import { contentOf, isSameContent, latestContent, type Content } from '../contents.ts'
import { flatten } from '../flatten.ts'
import { ownResult, resultView, type ResultView } from '../resultViews.ts'
import { isRepairedAfter } from '../source.ts'
import { isCheapToKeep } from './cheapToKeep.ts'
import { titleOfQuery } from './purityAudit.ts'
import type { ViewQueue } from './queue.ts'
import { Reader } from './reader.ts'
import { countReader } from './readerMemory.ts'

/** A live query rests this many times as long as it took. */
const REST_FACTOR = 4

export type Comparer = (a: unknown, b: unknown) => boolean

/** What the live queries of a node share. */
export interface Queries {
  readonly queue: ViewQueue
  readonly readers: Map<unknown, QueryReader>
  /** Numbers the runs. A later one reads a state that is at least as new. */
  runs: number
  /** Whether they take the memory for clients. */
  readonly isCounted: boolean
}

interface Recipient {
  readonly subscriber: Subscriber<unknown>
  readonly isEqual: Comparer | undefined
  /** It takes only the results of later runs, so it never goes back. */
  run: number
  /** The last result, with `isEqual`. */
  last: ResultView | undefined
  /** Its content, without. */
  content: Content
}

interface Run {
  readonly number: number
  readonly index: Index
  readonly era: unknown
  readonly start: Millis
}

export class QueryReader extends Reader {
  readonly #recipients = new Set<Recipient>()
  #content: Content
  #needsContent = false
  #holding: Holding | undefined

  constructor(
    private readonly queries: Queries,
    private readonly key: unknown,
    private readonly query: unknown,
  ) {
    super()
  }

  get title(): string {
    return titleOfQuery(this.query)
  }

  /** Another reader gives one result to a newcomer, and leaves. */
  get #isShared(): boolean {
    return this.queries.readers.get(this.key) === this
  }

  subscribe(subscriber: Subscriber<unknown>, isEqual: Comparer | undefined): void {
    const { queries } = this
    const recipient = {
      subscriber,
      isEqual,
      run: queries.runs,
      last: undefined,
      content: undefined,
    }
    this.#add(recipient)
    if (this.#recipients.size === 1) return queries.queue.add(this, queries.isCounted)
    // The last result may be out of date, or from a server that differs by now, so a newcomer reads once by itself.
    const own = new QueryReader(queries, this.key, this.query)
    own.#content = this.#content
    own.#add(recipient)
    queries.queue.add(own, queries.isCounted)
  }

  run({ index }: View): void {
    const { queue, isCounted } = this.queries
    // The shared reader may have served a client while it waited for its turn.
    if (isCounted && !this.#isShared && [...this.#recipients].every((it) => it.content))
      return this.#close()
    const start = queue.source.settings.scheduler.now()
    const run = { number: ++this.queries.runs, index, era: queue.era, start }
    this.#ask(
      (tracked) => this.#onResult(run, tracked),
      (error) => this.fail(error),
    )
  }

  reread({ index }: View, use: (result: unknown) => void): void {
    const { queue } = this.queries
    const { driver } = queue.source
    const compare = ({ result, names }: Tracked): void => {
      // A database can be ahead of the node.
      const isComparable =
        driver.reducer ?? (names && !isWrittenAfter(driver.written, names, index))
      if (isComparable && queue.refresh() !== undefined) use(withItems(result))
    }
    this.#ask(compare, driver.reducer ? use : noop)
  }

  forgetState(): void {
    if (!isCheapToKeep(this.#content)) this.#content = undefined
    for (const recipient of this.#recipients) {
      if (!isCheapToKeep(recipient.content)) recipient.content = undefined
      if (!isCheapToKeep(recipient.last)) recipient.last = undefined
    }
  }

  fail(error: unknown): void {
    // The subscribers of a node that has stopped are about to complete.
    const isEnd = error instanceof Stopped && this.queries.queue.source.dispatcher.isStopped
    if (this.#isShared) this.queries.readers.delete(this.key)
    if (!isEnd) for (const { subscriber } of this.#recipients) subscriber.error(error)
    this.#close()
  }

  #add(recipient: Recipient): void {
    this.#needsContent ||= recipient.isEqual === undefined
    this.#recipients.add(recipient)
    recipient.subscriber.add(() => {
      if (this.#recipients.delete(recipient) && this.#recipients.size === 0) this.#close()
    })
  }

  #close(): void {
    if (this.#isShared) this.queries.readers.delete(this.key)
    this.#content = undefined
    this.#holding?.release()
    this.queries.queue.delete(this)
  }

  /** An answer that comes later continues the work of the queue, in the context of the node. */
  #ask(use: (tracked: Tracked) => void, fail: (error: unknown) => void): void {
    const { queue } = this.queries
    const { dispatcher, driver } = queue.source
    let isLate = false
    const attempt = (work: () => void): void => {
      try {
        work()
      } catch (error) {
        fail(error)
      }
    }
    const settle = (work: () => void): void =>
      isLate ? dispatcher.inContext(() => (attempt(work), queue.work()), undefined) : attempt(work)
    attempt(() =>
      driver.track(this.query, {
        next: (tracked) => settle(() => use(tracked)),
        error: (error: unknown) => settle(() => fail(error)),
        complete: noop,
      }),
    )
    isLate = true
  }

  #onResult({ number, index, era, start }: Run, tracked: Tracked): void {
    const { queue } = this.queries
    const { reducer } = queue.source.driver
    // This server may learn that it differs while a database computes the answer.
    if (queue.refresh() === undefined || isRepairedAfter(queue.source, index))
      return queue.wake(this)
    const view = this.#digest(index, tracked.result)
    const deliver = this.#deliveryOf(number, view)
    if (!this.#isShared) return (deliver(), this.#close())
    if (era !== queue.era) queue.wake(this)
    const read = reducer && ((state: unknown) => reducer.query(state, this.query))
    queue.sleep(this, index, { ...tracked, result: view.state }, read)
    if (this.queries.isCounted && !this.#fits()) return this.fail(noMemory())
    // First, because the subscriber may end the node, and the others must catch up then.
    if (this.#recipients.size > 1) queue.deliver(deliver)
    deliver()
    this.#restAfter(start)
  }

  #fits(): boolean {
    this.#holding ??= new Holding('streams')
    return countReader(this.#holding, this.key, this.#content, this.watches?.length)
  }

  /** Notes the content of a result. Plain data needs no search for iterators, and no encoding. */
  #digest(index: Index, state: unknown): ResultView {
    const flat = this.#needsContent ? flatten(state) : undefined
    const view = flat ? { index, state, hasIterators: false } : resultView({ index, state })
    if (this.#needsContent)
      this.#content = latestContent(this.#content, flat ?? contentOf(view.state))
    return view
  }

  /** Each call emits to the next subscriber for whom the result is new. */
  #deliveryOf(run: number, view: ResultView): () => boolean {
    const { source } = this.queries.queue
    const [waiting, content] = [this.#recipients.values(), this.#content]
    // A listener only encodes a result, so its clients need no iterators of their own.
    const common = this.queries.isCounted ? ownResult(view) : undefined
    renewResult(common ?? view.state, common !== undefined && this.#recipients.size > 1)
    return () => {
      if (isRepairedAfter(source, view.index)) return false
      for (const recipient of waiting) {
        if (recipient.run >= run) continue
        recipient.run = run
        if (!takes(recipient, view, content)) continue
        const start = source.settings.scheduler.now()
        inOwnContext(() => recipient.subscriber.next(common ?? ownResult(view)))
        this.#restAfter(start)
        return true
      }
      return false
    }
  }

  #restAfter(start: Millis): void {
    const now = this.queries.queue.source.settings.scheduler.now()
    if (now > start) this.restsUntil = Math.max(this.restsUntil, now + REST_FACTOR * (now - start))
  }
}

/** Notes a result, and returns whether it is new. The error of a comparer ends only its own subscription. */
function takes(recipient: Recipient, view: ResultView, content: Content): boolean {
  const { isEqual, last, content: before } = recipient
  if (isEqual === undefined) return !isSameContent(before, (recipient.content = content))
  try {
    if (last !== undefined && isEqual(ownResult(last), ownResult(view))) return false
    recipient.last = view
    return true
  } catch (error) {
    recipient.subscriber.error(error)
    return false
  }
}
