// The law: the application begins no work of a leader while the node has withdrawn something that it has not heard of.
import {
  BehaviorSubject,
  catchError,
  concat,
  defer,
  distinctUntilChanged,
  EMPTY,
  endWith,
  ignoreElements,
  map,
  Observable,
  retry,
  Subject,
  switchMap,
  timer,
} from 'rxjs'
import type { Millis } from '../../../lib/protocol/types.ts'
import type { Callee } from '../link/callee.ts'
import type { AnyReplica } from './calls.ts'

/**
 * Counts in shared memory each event that can void what is on its way to the application: the end of a leadership, an
 * aborted turn, and a pause of the node. The same count follows over the link, behind all that the event has caused.
 */
export class Withdrawals {
  readonly #sent$ = new BehaviorSubject(0)
  readonly sent$ = this.#sent$.asObservable()
  readonly #counted$ = new Subject<number>()
  #isLeader = false
  #hasPaused = false

  constructor(
    node: AnyReplica,
    private readonly callee: Callee,
    heartbeat: Millis,
  ) {
    const endOfTurn$ = new Observable<never>((it) => callee.wire.atEndOfTurn(() => it.complete()))
    // A leader that has paused cannot know whether it still leads, until a majority has answered.
    const confirmed$ = defer(() => (this.#hasPaused && this.#isLeader ? node.readIndex() : EMPTY))
    const sure$ = concat(
      endOfTurn$,
      confirmed$.pipe(retry({ delay: () => timer(heartbeat, node.scheduler) })),
    )
    this.#counted$
      .pipe(switchMap((count) => sure$.pipe(ignoreElements(), endWith(count))))
      .subscribe((count) => {
        this.#hasPaused = false
        this.#sent$.next(count)
      })
    node.role$
      .pipe(
        map(({ role, term }) => (role === 'leader' ? term : undefined)),
        catchError(() => EMPTY),
        endWith(undefined),
        distinctUntilChanged(),
      )
      .subscribe((term) => {
        if (this.#isLeader) this.add()
        this.#isLeader = term !== undefined
      })
    callee.watchPauses(heartbeat, () => ((this.#hasPaused = true), this.add()))
  }

  readonly add = (): void => this.#counted$.next(this.callee.wire.countWithdrawal())
}
