import { BehaviorSubject, Subject, type Observable } from 'rxjs'
import type { Topic, Topics } from '../protocol.ts'
import type { Risk } from '../server/majority.ts'
import type { Takers } from './takers.ts'

export interface PresenceSource {
  readonly process: string
  /** The id of the node, if this process is a server. */
  readonly server: string | undefined
  readonly risk$: Observable<Risk>
  readonly takers: Takers
  watch(topic: Topic<'process'>, isFirst: boolean): Observable<unknown>
}

/** `null`: requests may be missing. */
type Request = Topics['process'] | null

/** The watch on which the cluster addresses this process. Servers also see by it when a client dies. */
export class Presence {
  readonly process: string
  readonly server: string | undefined
  readonly risk$: Observable<Risk>
  readonly takers: Takers
  readonly #requests$ = new Subject<Request>()
  readonly requests$ = this.#requests$.asObservable()
  /** `allow` can refuse the watch. */
  readonly #state$ = new BehaviorSubject<'new' | 'open' | 'refused' | 'closed'>('new')
  readonly state$ = this.#state$.asObservable()
  /** Counts the requests, so that a session finds those that came while it held nothing. */
  requests = 0

  constructor(private readonly source: PresenceSource) {
    this.process = source.process
    this.server = source.server
    this.risk$ = source.risk$
    this.takers = source.takers
  }

  get isNew(): boolean {
    return this.#state$.value === 'new'
  }

  open(): void {
    const state$ = this.#state$
    if (state$.value === 'open' || state$.value === 'closed') return
    const isFirst = this.isNew
    state$.next('open')
    this.source.watch({ type: 'process', name: this.process }, isFirst).subscribe({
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
}

export type Presences = WeakMap<object, Presence>

/** The coordinators of a server or a client share their presence. */
export function presenceOf(
  presences: Presences,
  owner: object,
  createSource: () => PresenceSource,
): Presence {
  if (!presences.has(owner)) presences.set(owner, new Presence(createSource()))
  return presences.get(owner)!
}
