import {
  BehaviorSubject,
  defer,
  distinctUntilChanged,
  filter,
  map,
  retry,
  Subject,
  switchMap,
  takeUntil,
  tap,
  throwError,
  timer,
  type Observable,
} from 'rxjs'
import type { ServerSentEvent } from '../../httpClient/sse.ts'
import type { Message, Overview } from '../../overview/overview.ts'
import { addressesIn, watchOverview, type OpenOverview } from '../../overview/watchOverview.ts'
import type { Connection, Visitor } from '../types.ts'
import { openEvents } from './openEvents.ts'
import { Refused, refusedBy } from './refused.ts'

/** Milliseconds before a request that failed is sent again. */
const PAUSE = 500

const TOKEN = 'rxraft-token'

export interface ClusterConnection extends Connection {
  /** Subscribe once. This stream finds a server that answers, and all requests go there. */
  readonly overview$: Observable<Overview>
  /** The rights of the visitor, or why the server wants another token. */
  readonly visitor$: Observable<Visitor | Refused>
  /** Sends this token from now on, or none if it is empty. It stays in this tab. */
  readonly signIn: (token: string) => void
  readonly hasToken: () => boolean
}

export function connect(): ClusterConnection {
  const own = new URL('.', document.baseURI).href.replace(/\/$/, '')
  const server$ = new BehaviorSubject(own)
  const token$ = new BehaviorSubject(sessionStorage.getItem(TOKEN) ?? '')
  /** Emits `undefined` when a server accepts the visitor. */
  const refusal$ = new Subject<Refused | undefined>()

  const request = async (path: string, init: RequestInit = {}, server = server$.value) => {
    const headers = new Headers(init.headers)
    if (token$.value !== '') headers.set('authorization', `Bearer ${token$.value}`)
    return fetch(server + path, { cache: 'no-store', ...init, headers })
  }

  const open: OpenOverview = (server) =>
    openEvents('/overview', '', async (path, init) => request(path, init, server)).pipe(
      map(({ data }) => (data === '' ? undefined : (JSON.parse(data) as Message))),
      tap({
        next: (message) => {
          if (message?.type !== 'hello') return
          server$.next(server)
          refusal$.next(undefined)
        },
        error: (error: unknown) => {
          // This address may not serve the dashboard, and the next one may.
          if (error instanceof Refused && error.status !== 404) refusal$.next(error)
        },
      }),
    )

  const rights$ = defer(async () => {
    const response = await request('/access')
    if (!response.ok) throw await refusedBy(response)
    return (await response.json()) as Visitor
  }).pipe(retry({ delay: PAUSE }))

  // The content security policy names only the members at the time of loading.
  let allowed: readonly string[] = []
  // Do not repeat a wrong token: the server would make this host wait.
  const refused$ = refusal$.pipe(filter(Boolean))
  return {
    request,
    events: (path) => resumedEvents(path, server$, request),
    overview$: token$.pipe(
      switchMap(() => watchOverview([own], open, () => allowed).pipe(takeUntil(refused$))),
      tap((overview) => {
        if (allowed.length === 0) allowed = addressesIn(overview)
      }),
    ),
    visitor$: refusal$.pipe(switchMap((refusal) => (refusal === undefined ? rights$ : [refusal]))),
    signIn: (token) => {
      sessionStorage.setItem(TOKEN, token)
      token$.next(token)
    },
    hasToken: () => token$.value !== '',
  }
}

/** Continues after the last event when the stream fails, or the page turns to another server. */
const resumedEvents = (
  path: string,
  server$: Observable<string>,
  request: Connection['request'],
): Observable<ServerSentEvent> =>
  defer(() => {
    let last = ''
    return server$.pipe(
      distinctUntilChanged(),
      switchMap(() => openEvents(path, last, request)),
      tap(({ id }) => (last = id === '' ? last : id)),
      retry({
        delay: (error) => (error instanceof Refused ? throwError(() => error) : timer(PAUSE)),
      }),
    )
  })
