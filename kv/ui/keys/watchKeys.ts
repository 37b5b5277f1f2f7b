import {
  bufferTime,
  catchError,
  defer,
  filter,
  map,
  repeat,
  startWith,
  switchMap,
  timer,
  type Observable,
} from 'rxjs'
import { reasonOf, requestJson } from '../../../extensions/admin/ui/acts/requests.ts'
import type { Connection } from '../../../extensions/admin/ui/types.ts'
import { NO_ACTIVITY, withActivity, type Activity } from './activity.ts'
import { PAGE_SIZE, withChanges, type Item, type KeyChange, type Listing } from './listing.ts'

export interface KeysState {
  readonly listing?: Listing
  readonly activity: Activity
  /** Why the listing is missing or old. */
  readonly failure?: string
}

interface ListResponse {
  readonly items: readonly Item[]
  readonly more: boolean
  readonly index: number
}

/** Milliseconds: after the last keystroke, between two drawings, and after a failure. */
const DELAY = { typing: 150, drawing: 100, retry: 2_000 } as const

/** Lists one page of keys, and follows their changes. Lists again if the server has dropped some. */
export const watchKeys = (
  connection: Connection,
  prefix: string,
  after: string,
): Observable<KeysState> =>
  defer(() => {
    let state: KeysState = { activity: NO_ACTIVITY }
    return timer(DELAY.typing).pipe(
      switchMap(() => list(connection, prefix, after)),
      switchMap((listed) => {
        let listing = listed
        return changesAfter(connection, listed).pipe(
          startWith([]),
          map((changes) => {
            listing = withChanges(listing, changes)
            return (state = { listing, activity: withActivity(state.activity, changes) })
          }),
        )
      }),
      catchError((error: unknown) => [{ ...state, failure: reasonOf(error) }]),
      repeat({ delay: DELAY.retry }),
    )
  })

/** A stale read also works without a majority, and the watch brings what it lacks. */
async function list(connection: Connection, prefix: string, after: string): Promise<Listing> {
  const path = `/kv?${new URLSearchParams({ prefix, after })}&limit=${PAGE_SIZE}&consistency=stale`
  // The index of a list is that of the last write, and the log after it may be compacted.
  const { appliedIndex } = await requestJson<{ appliedIndex: number }>(connection, '/status')
  const { items, more, index: written } = await requestJson<ListResponse>(connection, path)
  const index = Math.max(appliedIndex, written)
  const until = more ? items.at(-1)?.key : undefined
  return { prefix, after, until, index, items: items.map((item) => ({ ...item, at: Date.now() })) }
}

const changesAfter = (
  connection: Connection,
  { prefix, index }: Listing,
): Observable<KeyChange[]> =>
  connection.events(`/watch?${new URLSearchParams({ prefix })}&from=${index + 1}`).pipe(
    filter(({ event, data }) => event === '' && data !== ''),
    map(({ data }) => ({ ...(JSON.parse(data) as KeyChange), at: Date.now() })),
    bufferTime(DELAY.drawing),
    filter(({ length }) => length > 0),
  )
