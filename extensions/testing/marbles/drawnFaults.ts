import { defer, EMPTY, from, ReplaySubject, takeUntil, tap, timer } from 'rxjs'
import type { Observable, ObservableInput } from 'rxjs'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import { isDrawn, isHot, marblesOf } from './drawings.ts'
import { checkValue, STREAM_NAMES, type Inputs, type StreamName } from './inputChecks.ts'
import { currentTest, type MarbleTest } from './marbleTest.ts'

interface Fault {
  readonly name: StreamName | 'storage'
  readonly at: Millis
  readonly value: unknown
}

/** A fault that has reached the running cluster. */
interface Played extends Fault {
  readonly name: StreamName
  readonly hasEffect: boolean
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
    private readonly inputs: Inputs & { readonly shortcuts?: boolean | undefined },
    private readonly ids: readonly NodeId[],
    private readonly hasRun: () => boolean,
  ) {}

  /** Joins the marble test that is under way, and returns whether there is one. */
  joinTest(): boolean {
    const test = currentTest()
    if (test !== undefined && this.#test === undefined) {
      this.#test = test
      this.#origin = this.#now
      test.checks.push(
        (hasFailed) =>
          this.#refusal ?? this.#unconnected() ?? this.#late(hasFailed) ?? this.#idle(),
      )
    }
    return test !== undefined
  }

  /** The checked values of an input. `play` returns whether a value takes effect, or `undefined` if it need not. */
  stream<T>(name: StreamName, play: (value: T) => boolean | undefined): Observable<T> {
    const onValue = (value: T): void => {
      const fault = { name, at: this.#now, value }
      if (this.#stoppedAt < Infinity) return void this.#known.push(fault)
      this.checked(() => checkValue(name, value, this.ids))
      const hasEffect = play(value)
      if (this.#test !== undefined && hasEffect !== undefined)
        this.#played.push({ ...fault, hasEffect })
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
    const left = (this.#test?.assertedUntil ?? 0) - 0.5 - this.#now
    return left > 0 ? timer(left, this.#test!.scheduler) : EMPTY
  }

  #assertedAfter(time: Millis): Fault | undefined {
    return this.#known.find(({ at }) => at > time && at < (this.#test?.assertedUntil ?? 0))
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
    const isExcused = ({ name, at }: Played): boolean => {
      const isByColumn = this.inputs.shortcuts === true && ['crash$', 'restart$'].includes(name)
      return this.#played.some(
        (it) => it.name === name && it.hasEffect && (!isByColumn || it.at === at),
      )
    }
    const fault = this.#played.find((it) => isDrawn(this.inputs[it.name]) && !isExcused(it))
    return fault && this.#errorAt(fault, TO_TAKE_EFFECT[fault.name])
  }

  #errorAt({ name, at, value = 'h' }: Fault, expected: string): ConfigError {
    return new ConfigError(`the marble of ${name} at ${at - this.#origin} ms`, value, expected)
  }
}
