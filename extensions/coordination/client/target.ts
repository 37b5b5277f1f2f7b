import type { Observable, SchedulerLike, Subscription } from 'rxjs'
import type { NodeTools, StopTask } from 'rxraft'
import type { Boundary, CallLogin } from 'rxraft/internal'
import type { Command, Query, Topic } from '../protocol.ts'
import type { Presence } from './presence.ts'

/** All that differs between a process that is a server of the cluster, and one that is its client. */
export interface Target {
  /** The default name of this process as a holder. */
  readonly label: string
  readonly scheduler: SchedulerLike
  /** That of the node or client. A mock of those gets its own. */
  readonly boundary: Boundary
  readonly presence: Presence
  /** Emits when the node stops. A closed client shows that by its errors. */
  readonly stopped$: Observable<unknown>
  /** The rules that this process knows of without asking. */
  readonly rules: number
  /** A client has no machine, and no stop that ends its views. */
  readonly tools?: Pick<NodeTools, 'askMachine' | 'viewEnd$'> | undefined
  /** All milliseconds so far that `timeout` does not count, because a slow link was making progress. */
  delay(): number
  monotonicNow(): number
  /** `login` concerns only a client. */
  propose(command: Command, ms: number, login?: CallLogin): Observable<unknown>
  query(query: Query, ms: number): Observable<unknown>
  changes(topic: Topic): Observable<unknown>
  /** Emits the time that most servers show, or nothing. */
  askForTime(): Observable<number>
  onStop(task: StopTask): Subscription
  warn(code: string, message: string): void
}
