// Servers compare their wall clocks outside the log, so that one wrong clock decides nothing.

import {
  EMPTY,
  filter,
  map,
  merge,
  mergeMap,
  scan,
  startWith,
  take,
  takeUntil,
  timer,
  Subject,
  type Observable,
} from 'rxjs'
import { wallClock } from '../ambient.ts'
import { MAX_SKEW } from '../protocol.ts'
import { ignoreError, type CoordinationNode } from './node.ts'

/** Milliseconds for the answers. Servers that never coordinate give none. */
const POLL_TIMEOUT = 1000
/** Milliseconds between two questions, which may get lost. */
const ASK_INTERVAL = 100

/** Tells these datagrams from those of other tools. An answer repeats the time of its question, and adds its own. */
const DATAGRAM = /^clk1 (\d{1,16})(?: (\d{1,16}))?$/
const MAX_DATAGRAM_BYTES = 38

/** By server: its wall clock minus the monotonic clock of this server. */
type Leads = ReadonlyMap<string, number>

function leadOfMajority(leads: Leads, voters: number): number | undefined {
  const all = [...leads.values()]
  const isShared = (lead: number): boolean =>
    all.filter((other) => Math.abs(other - lead) < MAX_SKEW).length > voters / 2
  return all.find(isShared)
}

/**
 * Answers the questions of other servers until the node stops. The returned stream asks them, and emits the time that a
 * majority of the voters shows. Without such a majority it only completes. Cold.
 */
export function compareClocks({
  id,
  scheduler,
  members$,
  tools,
}: CoordinationNode): Observable<number> {
  if (tools === undefined || members$ === undefined) return EMPTY
  const now = (): number => Math.floor(scheduler.now())
  const send = (to: string, ...times: number[]): void =>
    tools.send(to, new TextEncoder().encode(['clk1', ...times].join(' ')))
  const answers$ = new Subject<{ from: string; askedAt: number; time: number }>()
  tools.received$.subscribe(({ from, bytes }) => {
    if (bytes.length > MAX_DATAGRAM_BYTES) return
    const [, askedAt, time] = DATAGRAM.exec(new TextDecoder().decode(bytes)) ?? []
    if (time !== undefined) answers$.next({ from, askedAt: Number(askedAt), time: Number(time) })
    else if (askedAt !== undefined) send(from, Number(askedAt), wallClock({ scheduler, tools }))
  })
  const poll = (voters: readonly string[]): Observable<number> => {
    const start = now()
    const own: Leads = new Map(
      voters.includes(id) ? [[id, wallClock({ scheduler, tools }) - start]] : [],
    )
    const asked$ = timer(0, ASK_INTERVAL, scheduler).pipe(
      mergeMap(() => {
        for (const voter of voters) if (voter !== id) send(voter, start)
        return EMPTY
      }),
    )
    return merge(answers$, asked$).pipe(
      filter(({ from, askedAt }) => askedAt === start && voters.includes(from)),
      scan((leads, { from, time }): Leads => new Map([...leads, [from, time - now()]]), own),
      startWith(own),
      map((leads) => leadOfMajority(leads, voters.length)),
      filter((lead) => lead !== undefined),
      take(1),
      map((lead) => lead + now()),
      takeUntil(timer(POLL_TIMEOUT, scheduler)),
    )
  }
  return ignoreError(members$).pipe(
    take(1),
    // One clock outvotes no other.
    filter(({ voters }) => voters.length > 1),
    mergeMap(({ voters }) => poll(voters)),
  )
}
