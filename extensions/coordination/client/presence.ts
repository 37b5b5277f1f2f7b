import { BehaviorSubject, map, NEVER, Subject, type Observable, type SchedulerLike } from 'rxjs'
import { randomName } from '../ambient.ts'
import { PART, type Topics } from '../protocol.ts'
import type { Risk } from '../server/majority.ts'
import type { CoordinationNode } from '../server/node.ts'
import { serverOf } from '../server/serve.ts'
import { retryFailedChecks } from './failedChecks.ts'
import { Takers } from './takers.ts'

/** What `coordinate` needs of a client of `rxraft/client`. */
export interface CoordinationClient {
  propose(command: unknown, options: { timeout: number }): Observable<{ readonly result: unknown }>
  query(query: unknown, options: { timeout: number }): Observable<unknown>
  watch(what: unknown, from?: number): Observable<{ readonly item: unknown }>
  announce?(what: unknown): void
}

type Target = CoordinationNode | CoordinationClient

/** `null`: requests may be missing. */
type Request = Topics['process'] | null

/** The watch on which the cluster addresses this process. Servers also see by it when a client dies. */
export class Presence {
  readonly process: string
  readonly server: string | undefined
  /** No majority depends on a client. */
  readonly risk$: Observable<Risk>
  readonly takers = new Takers()
  readonly #requests$ = new Subject<Request>()
  readonly requests$ = this.#requests$.asObservable()
  /** Servers of version 0.2 refuse the watch. */
  readonly #state$ = new BehaviorSubject<'new' | 'open' | 'refused' | 'closed'>('new')
  readonly state$ = this.#state$.asObservable()
  /** Counts the requests, so that a session finds those that came while it held nothing. */
  requests = 0

  constructor(
    private readonly target: Target,
    private readonly scheduler: SchedulerLike,
  ) {
    this.process = 'submit' in target ? serverOf(target).deaths.process : randomName()
    this.server = 'submit' in target ? target.id : undefined
    this.risk$ = 'submit' in target ? serverOf(target).risk$ : NEVER
  }

  get isNew(): boolean {
    return this.#state$.value === 'new'
  }

  open(): void {
    const state$ = this.#state$
    if (state$.value === 'open' || state$.value === 'closed') return
    const isFirst = this.isNew
    state$.next('open')
    this.#watch(isFirst).subscribe({
      next: (request) => {
        this.requests++
        this.#requests$.next(request as Request)
      },
      error: () => state$.next(this.server === undefined ? 'refused' : 'closed'),
      complete: () => {
        state$.next('closed')
        this.#requests$.next(true)
      },
    })
  }

  #watch(isFirst: boolean): Observable<unknown> {
    const { target } = this
    const topic = { type: 'process', name: this.process } as const
    if ('submit' in target) return serverOf(target).changes(topic)
    // The leader may be busy or dead when this client dies.
    if (isFirst) target.announce?.([PART, topic])
    return target.watch([PART, topic]).pipe(
      retryFailedChecks(this.scheduler),
      map(({ item }) => item),
    )
  }
}

const presences = new WeakMap<object, Presence>()

export function presenceOf(target: Target, scheduler: SchedulerLike): Presence {
  const process = 'submit' in target ? serverOf(target) : target
  if (!presences.has(process)) presences.set(process, new Presence(target, scheduler))
  return presences.get(process)!
}
