import { defer, EMPTY, from, ReplaySubject, takeUntil, tap, timer } from 'rxjs'
import type { Observable, ObservableInput } from 'rxjs'
import { electionTimeoutFor } from '../../../lib/options/derived.ts'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import type { ClusterOptions } from '../clusterOptions.ts'
import { isDrawn, isHot, marblesOf } from './drawings.ts'
import { checkValue, STREAM_NAMES, type Inputs, type StreamName } from './inputChecks.ts'
import { currentTest, type MarbleTest } from './marbleTest.ts'
import { faultOfLeader, strayDrawing, type Fault } from './unseenFaults.ts'

/** A fault that has reached the running cluster. */
interface Played extends Fault {
  readonly name: StreamName
  /** `undefined` for a marble that heals. */
  readonly hasEffect: boolean | undefined
}

const TO_TAKE_EFFECT = {
  crash$: 'a server that has not crashed already: draw its restart first',
  restart$: 'a server that is down: draw its crash in an earlier column of crash$',
  partitions$: 'groups that separate servers, such as (a|bc)',
  cuts$: 'a cut between two servers, such as (a>b)',
}

/** The faults of one cluster enter here. In a marble test, each takes effect, or the test fails and says why. */
export class DrawnFaults {
  #test: MarbleTest | undefined
  #origin: Millis = 0
  #startedAt: Millis | undefined
  /** The end that the test has asked for, and the real one. */
  #endAt: Millis = Infinity
  #stoppedAt: Millis = Infinity
  #refusal: Error | undefined
  readonly #known: Fault[] = []
  readonly #played: Played[] = []
  readonly #released$ = new ReplaySubject<void>(1)

  constructor(
    private readonly inputs: Inputs &
      Pick<ClusterOptions<never, never, never>, 'shortcuts' | 'electionTimeout'>,
    private readonly ids: readonly NodeId[],
    private readonly hasRun: () => boolean,
  ) {}

  /** Joins the marble test that is under way, and returns whether there is one. */
  joinTest(): boolean {
    const test = currentTest()
    if (test !== undefined && this.#test === undefined) {
      this.#test = test
      this.#origin = this.#now
      test.clusters.push({ ids: this.ids, inputs: this.inputs })
      test.checks.push(
        (hasFailed) =>
          this.#refusal ??
          this.#unconnected() ??
          this.#late(hasFailed) ??
          this.#idle() ??
          this.#cutShort() ??
          strayDrawing(test, this.#stoppedAt),
      )
    }
    return test !== undefined
  }

  /** The checked values of an input. `play` returns whether a value takes effect, or `undefined` if it heals. */
  stream<T>(name: StreamName, play: (value: T) => boolean | undefined): Observable<T> {
    const onValue = (value: T): void => {
      const fault = { name, at: this.#now, value }
      if (this.#stoppedAt < Infinity) return void this.#known.push(fault)
      this.checked(() => checkValue(name, value, this.ids))
      const hasEffect = play(value)
      if (this.#test !== undefined) this.#played.push({ ...fault, hasEffect })
    }
    const input$ = from((this.inputs[name] ?? EMPTY) as ObservableInput<T>)
    return input$.pipe(tap(onValue), takeUntil(this.#released$))
  }

  /** An error of `call` fails the test, even if a subscriber of `failures$` takes it. */
  checked<T>(call: () => T): T {
    try {
      return call()
    } catch (error) {
      if (error instanceof ConfigError) this.#refusal ??= error
      throw error
    }
  }

  onStart(): void {
    const now = (this.#startedAt = this.#now)
    for (const name of [...STREAM_NAMES, 'storage'] as const) {
      const input = this.inputs[name]
      for (const [at, value] of marblesOf(input, isHot(input) ? this.#origin : now) ?? []) {
        this.#known.push({ name, at, value })
        if (isHot(input) && at < now && now > this.#origin)
          this.#refusal ??= this.#errorAt(
            { name, at, value },
            `after connect(), which comes at ${now - this.#origin} ms`,
          )
      }
    }
  }

  /** Completes when the cluster may stop. Only running on can show that a late marble changes no expected diagram. */
  readonly overtime$: Observable<unknown> = defer(() => {
    this.#endAt = this.#now
    return this.#assertedAfter(this.#endAt) === undefined ? EMPTY : this.#lastColumn$
  })

  onStop(): void {
    this.#stoppedAt = this.#now
    this.#endAt = Math.min(this.#endAt, this.#stoppedAt)
    // A stream that is no plain diagram shows its late values only to a subscriber.
    const isKnown = STREAM_NAMES.every((name) => !this.inputs[name] || marblesOf(this.inputs[name]))
    const wait$ = isKnown ? EMPTY : this.#lastColumn$
    wait$.subscribe({ complete: () => this.#released$.next() })
  }

  get #now(): Millis {
    return this.#test?.scheduler.now() ?? 0
  }

  /** Completes within the last column of the expected diagrams. */
  get #lastColumn$(): Observable<unknown> {
    const left = (this.#test?.coveredUntil ?? 0) - 0.5 - this.#now
    return left > 0 ? timer(left, this.#test!.scheduler) : EMPTY
  }

  #assertedAfter(time: Millis): Fault | undefined {
    return this.#known.find(({ at }) => at > time && at < (this.#test?.coveredUntil ?? 0))
  }

  #unconnected(): Error | undefined {
    if (this.#startedAt !== undefined || !this.#test!.hasExpectations) return undefined
    // A test may connect the nodes one by one, but then nothing crashes them.
    if (this.hasRun() && this.inputs.crash$ === undefined) return undefined
    return new Error('the cluster has not run: call servers.connect(end$)')
  }

  #late(hasFailed: boolean): Error | undefined {
    const fault = this.#assertedAfter(hasFailed ? this.#endAt : this.#stoppedAt)
    const expected = `before the end of the cluster at ${this.#endAt - this.#origin} ms, because an expected diagram covers it: move the end`
    return fault && this.#errorAt(fault, expected)
  }

  /**
   * A group such as `(abc)` may restart whichever server is down. Released tests of `cluster()` also repeat marbles,
   * and a network may begin whole, so there one marble with an effect is enough.
   */
  #idle(): Error | undefined {
    const isExcused = ({ name, at, hasEffect }: Played): boolean => {
      const mayBeIdle = this.inputs.shortcuts !== true || at <= (this.#startedAt ?? at)
      if (hasEffect === undefined && mayBeIdle) return true
      const isByColumn = this.inputs.shortcuts === true && ['crash$', 'restart$'].includes(name)
      return this.#played.some(
        (it) => it.name === name && it.hasEffect && (!isByColumn || it.at === at),
      )
    }
    const fault = this.#played.find((it) => isDrawn(this.inputs[it.name]) && !isExcused(it))
    if (fault === undefined) return undefined
    return fault.hasEffect === undefined
      ? this.#errorAt({ ...fault, value: 'h' }, 'after a fault that it heals: draw one first')
      : this.#errorAt(fault, TO_TAKE_EFFECT[fault.name])
  }

  /** A lost leader stays in a diagram if the cluster ends before its servers miss the heartbeats. */
  #cutShort(): Error | undefined {
    // The second timeout leaves time for heartbeats that are on their way.
    const wait = 2 * (this.inputs.electionTimeout ?? electionTimeoutFor(this.inputs))[1]
    const end = this.#stoppedAt
    const faults = [...this.#played, ...this.#known.filter(({ at }) => at === end)]
    for (const diagram of this.#test!.leaderDiagrams.filter(({ ids }) => ids === this.ids)) {
      const fault = faultOfLeader(diagram, faults)
      if (fault !== undefined && end < fault.at + wait && fault.at + wait < diagram.until)
        return this.#errorAt(
          fault,
          `noticed before the end of the cluster at ${end - this.#origin} ms, because the diagram of the leader goes on: move the end`,
        )
    }
    return undefined
  }

  #errorAt({ name, at, value = 'h' }: Fault, expected: string): ConfigError {
    return new ConfigError(`the marble of ${name} at ${at - this.#origin} ms`, value, expected)
  }
}
