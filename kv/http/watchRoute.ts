import { NoState } from 'rxraft'
import { filter, firstValueFrom, map, merge, take } from 'rxjs'
import { leaderLost } from './leaderLost.ts'
import { integerParam } from '../../extensions/admin/http/parameters.ts'
import { currentIndex } from '../../extensions/admin/currentStatus.ts'
import type { KeyServices } from './service.ts'
import { currentStatus } from '../../extensions/admin/currentStatus.ts'
import type { RequestContext } from '../../extensions/admin/http/requestContext.ts'
import { watch } from './watch.ts'

export async function watchKeys(
  service: KeyServices,
  { request, response, params }: RequestContext,
): Promise<undefined> {
  const { node, changes, keepAlive, leaderTimeout = LEADER_TIMEOUT } = service
  const { id, leader, members } = currentStatus(node)
  if (members.witnesses.includes(id)) throw new NoState(leader)
  const seen = integerParam(request.headers['last-event-id']?.toString(), 'Last-Event-ID', 0)
  const requested = integerParam(params.get('from'), 'from', 1)
  const from = (seen === undefined ? requested : seen + 1) ?? currentIndex(node) + 1
  // A starting server knows the changes since `from` only after it has applied its log.
  const caughtUp = { consistency: 'stale', timeout: START_TIMEOUT } as const
  await firstValueFrom(node.query({ type: 'clock' }, caughtUp))
  const diverged$ = node.status$.pipe(
    filter(({ difference }) => difference !== undefined),
    map(() => DIVERGED),
  )
  watch(response, changes, {
    prefix: params.get('prefix') ?? '',
    from,
    lost$: merge(leaderLost(node, leaderTimeout), diverged$).pipe(take(1)),
    ...(keepAlive === undefined ? {} : { keepAlive }),
  })
}

const DIVERGED = {
  error: 'diverged',
  message: 'the state of this server differs from that of others: continue at another server',
}

/** Milliseconds without a leader after which a watch ends. */
const LEADER_TIMEOUT = 5_000

/** Milliseconds that a watch waits for a server that is starting. */
const START_TIMEOUT = 3_000
