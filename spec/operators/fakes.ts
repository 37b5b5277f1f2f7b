import { BehaviorSubject, Subject, type Observable } from 'rxjs'
import { NotLeader } from '../../lib/protocol/errors.ts'
import type { Leader, SubmitObserver } from '../../lib/types/node.ts'

/** A node of which only the leader is real: what is submitted waits until the test decides. */
export class FakeNode {
  readonly id = 'a'
  readonly #leader$ = new BehaviorSubject<Leader | undefined>(undefined)
  readonly leader$: Observable<Leader | undefined> = this.#leader$
  readonly #drain$ = new Subject<void>()
  readonly drain$: Observable<void> = this.#drain$
  readonly submitted: [command: string, settle: SubmitObserver<string>][] = []

  submit(command: string, settle: SubmitObserver<string>): void {
    this.submitted.push([command, settle])
  }

  /** The leader becomes known. */
  follow(leader: Leader): void {
    this.#leader$.next(leader)
  }

  /** What was too much may be tried again. */
  makeRoom(): void {
    this.#drain$.next()
  }

  get isHopedFor(): boolean {
    return this.#drain$.observed
  }

  stop(): void {
    this.#leader$.complete()
    this.#drain$.complete()
  }

  crash(error: Error): void {
    this.#leader$.error(error)
  }

  get isWatched(): boolean {
    return this.#leader$.observed
  }

  /** Takes what was submitted first. */
  #next(): { readonly command: string; readonly settle: SubmitObserver<string> } {
    const [command, settle] = this.submitted.shift()!
    return { command, settle }
  }

  apply(): void {
    const { command, settle } = this.#next()
    settle.applied(command.toUpperCase(), 1, 1)
  }

  fail(error: Error = new NotLeader(undefined)): void {
    this.#next().settle.failed(error)
  }
}
