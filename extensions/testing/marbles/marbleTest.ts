import { asyncScheduler } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import { runningScheduler } from '../../../lib/support/virtualRun.ts'
import type { Drawing, Expected, LeaderDiagram } from './drawings.ts'
import type { Inputs } from './inputChecks.ts'
import { watchObservableDiagrams } from './observableDiagrams.ts'

/** A test that has failed gets about so many more actions of its scheduler, because it may have no end. */
const MAX_ACTIONS = 100_000
const WATCH_MS = 100

/** Looks for a slip in the inputs of a test that has ended. */
type Check = (failure: (() => unknown) | undefined) => Error | undefined

const tests = /* @__PURE__ */ new WeakMap<TestScheduler, MarbleTest>()

/** The test whose `run()` is under way. */
export function currentTest(): MarbleTest | undefined {
  if (TestScheduler.frameTimeFactor !== 1) return undefined
  const scheduler = runningScheduler() as TestScheduler | undefined
  if (scheduler === undefined) return undefined
  if (!tests.has(scheduler)) tests.set(scheduler, new MarbleTest(scheduler))
  return tests.get(scheduler)
}

/** One call of `testScheduler.run()`. It fails at its end, when the whole of each diagram is known. */
export class MarbleTest {
  /** Where the longest diagram of `expectLeader` and `expectStream` ends. */
  assertedUntil: Millis = -Infinity
  readonly checks: Check[] = []
  readonly drawings: Drawing[] = []
  readonly leaderDiagrams: LeaderDiagram[] = []
  readonly clusters: { readonly ids: readonly NodeId[]; readonly inputs: Inputs }[] = []
  readonly expected: Expected[] = []
  /** While a cluster runs on after its end, only the diagrams that go on beyond this time are checked. */
  overtimeAfter: Millis | undefined
  /** The calls of `expectObservable` and `expectSubscriptions`. */
  readonly #comparisons: unknown[] = []
  #observedUntil: Millis = -Infinity
  #observesEnd = false
  #failure: (() => unknown) | undefined

  constructor(readonly scheduler: TestScheduler) {
    const [flush, run] = [scheduler.flush.bind(scheduler), scheduler.run.bind(scheduler)]
    const forget = (): void => {
      tests.delete(scheduler)
      for (const method of ['flush', 'run']) Reflect.deleteProperty(scheduler, method)
    }
    const stopWatching = watchObservableDiagrams((diagram, hasEnd) => {
      this.expected.push(diagram)
      this.#observedUntil = Math.max(this.#observedUntil, diagram.until)
      this.#observesEnd ||= hasEnd
    })
    scheduler.flush = () => (stopWatching(), this.#finish(flush))
    // Tests may share a scheduler.
    scheduler.run = (callback) => (forget(), run(callback))
  }

  /** Also counts the diagrams of `expectObservable`, unless one draws an end, which a longer run would move. */
  get coveredUntil(): Millis {
    return Math.max(this.assertedUntil, this.#observesEnd ? -Infinity : this.#observedUntil)
  }

  get hasExpectations(): boolean {
    return this.assertedUntil >= 0 || this.#comparisons.length > 0
  }

  /**
   * Whether the test claims that nothing happens from now until after `time`. It does not if it draws anything from now on,
   * such as the end of a stream, because a longer run would move that.
   */
  claimsSilenceBeyond(time: Millis): boolean {
    const now = this.scheduler.now()
    const observed = this.expected.filter(({ stream }) => stream === undefined)
    return (
      this.expected.some(({ until, stream }) => until > time && stream?.hasEnded !== true) &&
      this.expected.every((it) => it.lastMarbleAt < now && it.stream?.holdsSoFar() !== false) &&
      observed.length === this.#comparisons.length &&
      observed.every(({ until }) => until > time)
    )
  }

  /** Lets the test run to its end, and fail there. Only the first failure counts. */
  fail(createError: () => Error): void {
    if (this.#failure !== undefined) return
    this.#failure = createError
    const { scheduler } = this
    const limit = scheduler.index + MAX_ACTIONS
    const watch = (): void => {
      const next = scheduler.actions[0]
      if (next !== undefined && scheduler.index < limit)
        return void scheduler.schedule(watch, next.delay - scheduler.now() + WATCH_MS)
      // This waits for the work of `asapScheduler`, which an error would block for all later tests.
      asyncScheduler.schedule(() => {
        throw createError()
      })
    }
    watch()
  }

  #finish(flush: () => void): void {
    // RxJS empties this list in its flush.
    this.#comparisons.push(...(Reflect.get(this.scheduler, 'flushTests') as unknown[]))
    try {
      flush()
    } catch (error) {
      this.#failure ??= () => error
    }
    // A slip explains a wrong diagram, so it comes first.
    for (const check of this.checks) {
      const slip = check(this.#failure)
      if (slip !== undefined) throw slip
    }
    if (this.#failure !== undefined) throw this.#failure()
  }
}
