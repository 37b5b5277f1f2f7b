import {
  asapScheduler,
  BehaviorSubject,
  combineLatest,
  from,
  identity,
  map,
  Observable,
  share,
  startWith,
  Subject,
  tap,
  type ObservableInput,
  type SchedulerLike,
  type Subscriber,
  type Subscription,
} from 'rxjs'
import { addressed, checkOutbound } from '../../lib/contracts/envelopeShapes.ts'
import { ConfigError } from '../../lib/protocol/errors.ts'
import type { Envelope } from '../../lib/protocol/messages.ts'
import type { Notice } from '../../lib/protocol/storage.ts'
import type { NodeId } from '../../lib/protocol/types.ts'
import type { Transport } from '../../lib/types/adapterTypes.ts'
import { crashNotices, type Reachability } from './memory/crashNotices.ts'
import type { LinkOperator } from './memory/links.ts'
import { checkNames } from '../../lib/options/names.ts'

export { cutWhile, duplicate, latency, loss, reorder } from './memory/links.ts'
export type { LinkOperator } from './memory/links.ts'

/**
 * Groups of servers that can reach each other. Servers in no group form one more. `undefined`: no partition.
 */
export type Partition = readonly (readonly NodeId[])[] | undefined

/** A direction in which no message passes. */
export type Cut = readonly [from: NodeId, to: NodeId]

export interface NetworkOptions {
  /**
   * The link from one server to another, in that direction only: an operator such as `latency(5)`. Default: every
   * message passes at once.
   */
  readonly link?: (from: NodeId, to: NodeId) => LinkOperator
  /**
   * Partitions, each until the next one: only servers of one group of ids reach each other, and `undefined` ends
   * that. Subscribed to while any server is on the network.
   */
  readonly partitions$?: ObservableInput<Partition>
  /**
   * Lists of cut directions `[from, to]`, each until the next one. Subscribed to while any server is on the network.
   */
  readonly cuts$?: ObservableInput<readonly Cut[]>
  /** Delivers the messages of each turn together. Default: `asapScheduler`. */
  readonly scheduler?: SchedulerLike
  /**
   * Emits the notice `peer-down` for a server that has left, as TCP does for a port that refuses. `cluster()` turns
   * it on. Default: `false`.
   */
  readonly reportsCrashes?: boolean
}

/** A network within one process. */
export interface Network {
  /** Returns the transport of the server `id`, which can be on the network only once at a time. */
  join(id: NodeId): Transport
}

/** A server on the network, from subscription to unsubscription. */
interface Attachment {
  readonly id: NodeId
  /** Links to this server, by sender. */
  readonly links: Map<NodeId, Link>
  readonly arrive: (event: Envelope | Notice) => void
  readonly fail: (error: unknown) => void
}

interface Link {
  readonly send: (envelope: Envelope) => void
  readonly subscription: Subscription
}

/**
 * A network in memory, for tests. Faults are operators and streams, and time is virtual inside
 * `testScheduler.run()`.
 *
 * ```
 * outbound of a   --x----y----z--
 * partitions$     ----p-----h----     p = [['a'], ['b']], h = undefined
 * inbound of b    --x---------z--
 * ```
 *
 * A message is lost if its way is cut before it arrives, if its receiver is not on the network or leaves
 * before it arrives, and if its sender has joined again since. `from` is always the sender.
 *
 * A transport errors with `ConfigError` if its server is on the network already. It also errors with the
 * error of its source, of a link to it, and of `partitions$` and `cuts$`. When its source completes, it goes
 * on.
 */
export function network(options: NetworkOptions = {}): Network {
  checkNames('network', options)
  return new MemoryNetwork(options)
}

class MemoryNetwork implements Network {
  readonly #attachments = new Map<NodeId, Attachment>()
  readonly #link: (from: NodeId, to: NodeId) => LinkOperator
  readonly #scheduler: SchedulerLike
  readonly #faults$: Observable<unknown>
  readonly #isOpen$ = new BehaviorSubject<Reachability>(() => true)
  readonly #isUp$ = new BehaviorSubject(new Map<NodeId, boolean>())
  readonly #reportsCrashes: boolean

  constructor(options: NetworkOptions) {
    this.#link = options.link ?? (() => identity)
    this.#scheduler = options.scheduler ?? asapScheduler
    this.#reportsCrashes = options.reportsCrashes ?? false
    this.#faults$ = reachability(options).pipe(
      tap((isOpen) => this.#isOpen$.next(isOpen)),
      share({ resetOnComplete: false }),
    )
  }

  join(id: NodeId): Transport {
    return (outbound) =>
      new Observable<Envelope | Notice>((subscriber) => {
        if (this.#attachments.has(id)) {
          subscriber.error(new ConfigError('id', id, 'on the network once at a time'))
          return
        }
        const attachment = this.#attach(id, subscriber)
        const error = (cause: unknown): void => subscriber.error(cause)
        subscriber.add(this.#faults$.subscribe({ error }))
        if (this.#reportsCrashes) subscriber.add(this.#reportCrashes(attachment))
        subscriber.add(
          outbound
            .pipe(checkOutbound(addressed))
            .subscribe({ next: (envelope) => this.#send(attachment, envelope), error }),
        )
      })
  }

  #attach(id: NodeId, subscriber: Subscriber<Envelope | Notice>): Attachment {
    const arrive = inbox(subscriber, this.#scheduler)
    const attachment: Attachment = {
      id,
      links: new Map(),
      arrive,
      fail: (error) => subscriber.error(error),
    }
    for (const other of this.#attachments.values()) drop(other, id)
    this.#attachments.set(id, attachment)
    subscriber.add(() => {
      this.#attachments.delete(id)
      for (const sender of [...attachment.links.keys()]) drop(attachment, sender)
    })
    return attachment
  }

  #reportCrashes({ id, arrive }: Attachment): Subscription {
    const setUp = (isUp: boolean): void =>
      this.#isUp$.next(new Map(this.#isUp$.value).set(id, isUp))
    setUp(true)
    const notices = crashNotices(id, this.#isUp$, this.#isOpen$).subscribe(arrive)
    notices.add(() => setUp(false))
    return notices
  }

  #send(sender: Attachment, { to, identity, message }: Envelope): void {
    const receiver = this.#attachments.get(to)
    if (receiver === undefined || receiver === sender || !this.#isOpen$.value(sender.id, to)) return
    const envelope = { from: sender.id, to, message }
    const link = this.#linkBetween(sender, receiver)
    link.send(identity === undefined ? envelope : { ...envelope, identity })
  }

  #linkBetween(sender: Attachment, receiver: Attachment): Link {
    const known = receiver.links.get(sender.id)
    if (known !== undefined) return known
    const input$ = new Subject<Envelope>()
    const subscription = input$.pipe(this.#link(sender.id, receiver.id)).subscribe({
      next: (envelope) => {
        if (this.#isOpen$.value(sender.id, receiver.id)) receiver.arrive(envelope)
      },
      error: receiver.fail,
    })
    const link = { send: (envelope: Envelope) => input$.next(envelope), subscription }
    receiver.links.set(sender.id, link)
    return link
  }
}

/** Loses the messages on their way from `sender`. */
function drop({ links }: Attachment, sender: NodeId): void {
  links.get(sender)?.subscription.unsubscribe()
  links.delete(sender)
}

function reachability({ partitions$ = [], cuts$ = [] }: NetworkOptions): Observable<Reachability> {
  const partition$ = from(partitions$).pipe(startWith<Partition>(undefined))
  const cut$ = from(cuts$).pipe(startWith<readonly Cut[]>([]))
  return combineLatest([partition$, cut$]).pipe(
    map(([partition, cuts]): Reachability => {
      const groupOf = (id: NodeId): number =>
        (partition ?? []).findIndex((group) => group.includes(id))
      return (from, to) =>
        groupOf(from) === groupOf(to) && !cuts.some(([a, b]) => a === from && b === to)
    }),
  )
}

/** Delivers the messages of each turn together, so that two servers never call each other recursively. */
function inbox(
  subscriber: Subscriber<Envelope | Notice>,
  scheduler: SchedulerLike,
): Attachment['arrive'] {
  let waiting: (Envelope | Notice)[] = []
  // The subscriber would keep each delivery that is added to it.
  let delivery: Subscription | undefined
  subscriber.add(() => delivery?.unsubscribe())
  const deliver = (): void => {
    const arrived = waiting
    waiting = []
    for (const envelope of arrived) subscriber.next(envelope)
  }
  return (envelope) => {
    if (!subscriber.closed && waiting.push(envelope) === 1) delivery = scheduler.schedule(deliver)
  }
}
