import dns, { type LookupAddress, type LookupOptions } from 'node:dns'
import { isIP, type LookupFunction } from 'node:net'
import {
  catchError,
  map,
  of,
  race,
  ReplaySubject,
  throwError,
  timer,
  type Observable,
  type SchedulerLike,
} from 'rxjs'

/** Milliseconds that a known name waits for its lookup, so that a working resolver has the last word. */
const LOOKUP_WAIT_MS = 100

const MAX_NAMES = 1_024

/** RFC 6761 reserves the name for these. */
const LOCALHOST: Addresses = [
  { address: '127.0.0.1', family: 4 },
  { address: '::1', family: 6 },
]

type Addresses = readonly LookupAddress[]

interface OpenLookup {
  readonly startedAt: number
  readonly found$: Observable<Addresses>
}

/**
 * The last addresses of host names. The system's resolver runs in Node's thread pool, which the application may fill,
 * so a dial does not wait for it. An address proves nothing: the handshake checks who answers there.
 */
export class KnownNames {
  readonly #known = new Map<string, Addresses>([['localhost', LOCALHOST]])
  readonly #open = new Map<string, OpenLookup>()
  readonly #expected = new Set<string>()

  constructor(private readonly scheduler: SchedulerLike) {}

  /** Looks this name up together with the next one, so that it is known before its first dial. */
  expect(host: string): void {
    if (isIP(host) === 0 && !this.#known.has(host)) this.#expected.add(host)
  }

  /** The option `lookup` of a socket. */
  readonly lookup: LookupFunction = (host, options, done) => {
    this.#addressesOf(host, options).subscribe({
      next: (addresses) => {
        const [{ address, family }] = addresses as [LookupAddress]
        if (options.all === true) done(null, [...addresses])
        else done(null, address, family)
      },
      error: (error: unknown) => done(error as Error, ''),
    })
    for (const other of this.#expected) this.#refresh(other, options)
    this.#expected.clear()
  }

  #addressesOf(host: string, options: LookupOptions): Observable<Addresses> {
    const { scheduler } = this
    const known = this.#known.get(host)
    const { startedAt, found$ } = this.#refresh(host, options)
    if (known === undefined) return found$
    const left = Math.max(0, startedAt + LOOKUP_WAIT_MS - scheduler.now())
    return race(
      found$.pipe(
        catchError((error: unknown) => (isGone(error) ? throwError(() => error) : of(known))),
      ),
      timer(Math.min(left, LOOKUP_WAIT_MS), scheduler).pipe(map(() => known)),
    )
  }

  /** A name has one lookup at a time, so that lookups do not pile up in a full pool. */
  #refresh(host: string, options: LookupOptions): OpenLookup {
    const open = this.#open.get(host)
    if (open !== undefined) return open
    const found$ = new ReplaySubject<Addresses>(1)
    const begun = { startedAt: this.scheduler.now(), found$ }
    this.#open.set(host, begun)
    dns.lookup(host, { ...options, all: true }, (error, addresses) => {
      this.#open.delete(host)
      if (error === null || isGone(error)) this.#known.delete(host)
      if (error !== null) return found$.error(error)
      this.#known.set(host, addresses)
      if (this.#known.size > MAX_NAMES) this.#known.delete(this.#known.keys().next().value!)
      found$.next(addresses)
      found$.complete()
    })
    return begun
  }
}

/** The address of a name that no longer exists may belong to anybody. Other errors are faults of the resolver. */
const isGone = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === 'ENOTFOUND'
