import { defer, map, of, retry, tap, throwError, timer, type Observable } from 'rxjs'
import type { Index } from '../../../lib/types.ts'
import { ConsumerBehind } from '../../../operators/features/streams/consumerBehind.ts'
import type { FollowedCommit, FollowEvent } from '../../../operators/types/streams.ts'
import type { Prng } from '../profile/prng.ts'
import { messageOf, type SimulationRecorder } from '../recorder.ts'
import type { SimulatedServer } from '../simulatedServer.ts'
import type { Command, Contents, StoreNode } from '../workload/store.ts'
import { LIST, type Ledger } from './ledger.ts'

export const MAILER = 'mailer'

/** What the subscribers of all servers share. */
export interface SubscriberContext {
  readonly ledger: Ledger
  readonly chance: Prng
  readonly recorder: SimulationRecorder
  readonly isDurable: boolean
  /** The entries that the consumer has handled, on any server. */
  readonly mailed: Set<Index>
  readonly hasFaults: boolean
  /** Whether a snapshot had the right not to wait for the consumer. */
  readonly hadUrgentSnapshot: boolean
}

const BUG = new Error('a bug of the subscriber')

/** A projection, a live view and a consumer on one server. They are slow, they throw, and they check what they get. */
export class Subscribers {
  /** Outlives the server, as in a database of the application. */
  projection: { readonly index: Index; readonly list: string } = { index: 0, list: '' }
  view: string | undefined
  /** The consumer has stopped with `ConsumerBehind`, and was right to. */
  isBehind = false

  constructor(
    private readonly server: SimulatedServer,
    private readonly context: SubscriberContext,
  ) {}

  /** Call it for each incarnation, before its node connects. */
  start(node: StoreNode): void {
    const { isDurable, chance } = this.context
    const follow = () =>
      node.follow({ after: this.projection.index, query: LIST, includeFailed: chance.is(0.5) })
    const list$ = isDurable
      ? node.liveQuery(LIST)
      : node.select((state) => (state as Contents).get(LIST))
    const startTerm = this.server.disk.image.term
    this.view = undefined
    this.isBehind = false
    this.#keepRunning(defer(() => follow().run((event) => this.#work(() => this.#project(event)))))
    this.#keepRunning(list$.pipe(tap((list = '') => this.#show(list))))
    this.#keepRunning(
      node.consume(MAILER, (commit) => this.#mail(node, commit), { after: 'now', retryDelay: 5 }),
    )
    this.#keepRunning(
      node.commits$.pipe(
        tap(({ index, term, isReplay }) =>
          this.#demand(
            isReplay === true || term >= startTerm,
            'commits are marked',
            `shows the old entry ${index} as new`,
          ),
        ),
      ),
    )
  }

  #keepRunning(stream$: Observable<unknown>): void {
    const { server, context } = this
    const { node, clock } = server
    const delay = (error: unknown) => (error === BUG ? timer(10, clock) : throwError(() => error))
    const error = (cause: unknown): void => {
      const mayLack = context.hadUrgentSnapshot && server.disk.snapshots.installed > 0
      if (cause instanceof ConsumerBehind && (mayLack || context.ledger.successes.length === 0)) {
        this.isBehind = true
        return context.recorder.countEffect('consumerBehind')
      }
      // A node that has failed is down by then.
      clock.after(0, () =>
        this.#demand(
          server.node !== node,
          'streams go on',
          `ends a stream with ${messageOf(cause)}`,
        ),
      )
    }
    stream$.pipe(retry({ delay })).subscribe({ error })
  }

  /** Has the effect at once or late, unless it throws. */
  #work(effect: () => void): Observable<void> {
    const { chance, hasFaults, recorder } = this.context
    const isSlow = hasFaults && chance.is(0.3)
    if (isSlow) recorder.countEffect('slowSubscriber')
    this.#throwSometimes()
    const delay$ = isSlow ? timer(400 * chance.next() ** 3, this.server.clock) : of(0)
    return delay$.pipe(
      tap(() => this.#throwSometimes()),
      map(effect),
    )
  }

  #throwSometimes(): void {
    const { chance, hasFaults, recorder } = this.context
    if (!hasFaults || !chance.is(0.05)) return
    recorder.countEffect('throwingSubscriber')
    throw BUG
  }

  #project(event: FollowEvent<string | undefined, Command>): void {
    const { index } = event
    const list =
      event.type === 'reset'
        ? (event.state ?? '')
        : this.projection.list + (event.ok ? event.command.value : '')
    const expected = this.context.ledger.listAt(index)
    this.#demand(
      list === expected,
      'projection equals state',
      `has "${list}" after the ${event.type} at ${index}, expected "${expected}"`,
    )
    this.projection = { index, list }
  }

  #show(list: string): void {
    let isCaughtUp = false
    this.server.node?.status$.subscribe((status) => (isCaughtUp = status.isCaughtUp)).unsubscribe()
    const isLater = list.toLowerCase().startsWith(this.view?.toLowerCase() ?? '')
    this.#demand(isCaughtUp && isLater, 'live view is current', `shows the old state "${list}"`)
    this.view = list
    this.#throwSometimes()
  }

  #mail(node: StoreNode, { index }: FollowedCommit<Command>): Observable<void> {
    const { ledger, mailed } = this.context
    const skipped = ledger.successes.find((earlier) => earlier < index && !mailed.has(earlier))
    this.#demand(
      skipped === undefined,
      'consume skips nothing',
      `handles entry ${index} before ${skipped}`,
    )
    const isDue = ledger.successes.includes(index) && index > (node.consumers()[MAILER] ?? 0)
    this.#demand(
      isDue,
      'consume adds nothing',
      `handles entry ${index}, which had no effect or is done`,
    )
    return this.#work(() => mailed.add(index))
  }

  #demand(holds: boolean, checker: string, otherwise: string): void {
    if (!holds) this.context.recorder.violate(checker, `${this.server.id} ${otherwise}`)
  }
}
