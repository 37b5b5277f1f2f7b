import type { Server } from 'node:net'
import {
  BehaviorSubject,
  concat,
  defer,
  EMPTY,
  from,
  ignoreElements,
  interval,
  mergeMap,
  startWith,
  Subscription,
  takeUntil,
  takeWhile,
  timer,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import type { Connection } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { CHECK_TIMEOUT } from './checks.ts'
import type { Pacer } from './pacer.ts'

const POLL_MS = 10

/** Milliseconds for the last responses of a node that stops. It has waited for its calls before. */
const LAST_RESPONSES_MS = 500

/** Milliseconds for a client to confirm the end. A page on a sleeping laptop never does. */
const GOODBYE_MS = 500

/** The side of a client's handler that its end needs. */
export interface Ending {
  readonly connection: Connection
  /** Whether a command or a query has no response yet. */
  readonly hasCalls: boolean
  readonly hasRequests: boolean
  readonly unsent: number
  refuseNewRequests(): void
  finishStreams(): void
}

/** Ends the connections of a listener when its server closes or its node stops, whichever comes first. */
export class Endings {
  readonly #running = new Subscription()
  #server: Server | undefined
  #isClosing = false

  constructor(
    private readonly clients: ReadonlySet<Ending>,
    private readonly scheduler: SchedulerLike,
    private readonly pacer: Pacer,
  ) {}

  get isClosing(): boolean {
    return this.#isClosing
  }

  readonly beforeClose$ = defer(() => {
    this.#isClosing = true
    return this.#end([...this.clients], LAST_RESPONSES_MS)
  })

  /** Does what `close()` of the server does. */
  readonly early$ = defer(() => {
    this.#isClosing = true
    return this.#end([...this.clients], CHECK_TIMEOUT)
  })

  /** Names the server that accepts the connections. They end when it closes. */
  readonly listensOn = (server: Server): void => {
    if (server === this.#server) return
    this.#server = server
    const next = (closes: boolean): void => {
      this.#isClosing = closes
      if (closes) this.endAll()
    }
    this.#running.add(isClosing(server).subscribe(next))
  }

  /** A handshake can outlast the call of `close()`. */
  onArrival(client: Ending): void {
    if (this.#isClosing) this.endAll([client])
  }

  endAll(clients = [...this.clients]): void {
    this.#running.add(this.#end(clients, CHECK_TIMEOUT).subscribe())
  }

  unsubscribe(): void {
    this.#running.unsubscribe()
  }

  #end(clients: readonly Ending[], timeout: number): Observable<never> {
    return from(clients).pipe(
      this.pacer.inTurn(),
      mergeMap((it) => endGracefully(it, timeout, this.scheduler)),
    )
  }
}

/** Ends a connection after its calls and the last values of its streams, or after `timeout`: the client repeats the rest elsewhere. */
function endGracefully(
  client: Ending,
  timeout: number,
  scheduler: SchedulerLike,
): Observable<never> {
  const { connection } = client
  const waitWhile = (isTrue: () => boolean): Observable<never> =>
    interval(POLL_MS, scheduler).pipe(startWith(0), takeWhile(isTrue), ignoreElements())
  const calls$ = defer(() => {
    client.refuseNewRequests()
    return waitWhile(() => connection.isOpen && client.hasCalls)
  })
  const streams$ = defer(() => {
    client.finishStreams()
    return waitWhile(() => connection.isOpen && (client.hasRequests || client.unsent > 0))
  })
  const goodbye$ = defer(() => {
    if (!connection.isOpen) return EMPTY
    let isClosed = false
    connection.socket.on('close', () => (isClosed = true))
    connection.end(new ConnectionFailure('peer-disconnected', 'this server closes the connection'))
    return waitWhile(() => !isClosed).pipe(takeUntil(timer(GOODBYE_MS, scheduler)))
  })
  return concat(concat(calls$, streams$).pipe(takeUntil(timer(timeout, scheduler))), goodbye$)
}

const closings = new WeakMap<Server, Observable<boolean>>()

/**
 * Emits whether `close()` was called, as `cluster.disconnect()` also does. Node.js has no event for that: its `close`
 * comes only after our sockets have ended.
 */
function isClosing(server: Server): Observable<boolean> {
  const known$ = closings.get(server)
  if (known$ !== undefined) return known$
  const isClosing$ = new BehaviorSubject(false)
  closings.set(server, isClosing$)
  const close = server.close.bind(server)
  server.close = (...args) => {
    isClosing$.next(true)
    return close(...args)
  }
  server.on('listening', () => isClosing$.next(false))
  return isClosing$
}
