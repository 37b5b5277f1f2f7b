import { catchError, EMPTY, shareReplay, take, type Observable, type Subscription } from 'rxjs'
import { metrics, type Metrics } from 'rxraft/metrics'
import type { AnyNode } from '../anyNode.ts'
import { safeMessage, toRecord, type LogLine, type LogRecord } from './logLine.ts'

/** An option as the user wrote it. It holds no secret: options only name the files that do. */
export interface Setting {
  readonly name: string
  readonly value: string
  /** Such as `rxraft.toml:3`, `RXRAFT_ID` or `command line`. */
  readonly origin: string
}

/** Log lines that a server remembers for `rxraft debug`. */
const MAX_RECORDS = 1_000

/** What a server knows about itself: its metrics, its latest log lines and its settings. */
export class Monitor {
  /** Emits once a second, and replays the latest. All subscribers share one measurement. */
  readonly metrics$: Observable<Metrics>
  readonly #records: LogRecord[] = []
  #term = 0

  constructor(
    private readonly node: AnyNode,
    readonly settings: readonly Setting[] = [],
  ) {
    this.metrics$ = metrics(node).pipe(
      catchError(() => EMPTY),
      shareReplay({ bufferSize: 1, refCount: true }),
    )
  }

  /** Call it before the node connects, or the counters miss events. */
  start(): Subscription {
    return this.metrics$.subscribe()
  }

  /** Remembers a line, and returns it with the present term. */
  record(line: LogLine): LogLine {
    this.node.status$
      .pipe(take(1))
      .subscribe({ next: ({ term }) => (this.#term = term), error: () => undefined })
    const stamped = { ...line, term: this.#term }
    const record = toRecord(this.node.id, { ...stamped, message: safeMessage(line) })
    if (this.#records.push(record) > MAX_RECORDS) this.#records.shift()
    return stamped
  }

  /** The oldest comes first. */
  get records(): readonly LogRecord[] {
    return this.#records
  }
}
