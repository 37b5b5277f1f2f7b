import type { EventEmitter } from 'node:events'
import type { IncomingMessage, Server } from 'node:http'
import { tap, type Observable } from 'rxjs'
import { targetOf } from '../../extensions/admin/http/requests.ts'
import { grantedTo, type AccessGuard } from '../../extensions/admin/access/guard.ts'
import { isAllowed, type Right } from '../../extensions/admin/access/rights.ts'

/** Requests in progress that may last long, such as watches. */
export interface OpenRequests {
  /** Tracks a request until `until` emits `close`. */
  readonly add: (request: IncomingMessage, until: EventEmitter) => void
  /** Ends requests whose clients have lost any right, each time `changed$` emits. */
  readonly end$: Observable<unknown>
}

/**
 * A stream shows what its client could read when it began. So it ends even if its request is still
 * allowed, and the client asks again with the new rights. `guard` throws for a refused request.
 */
export function trackRequests(
  guard: (request: IncomingMessage) => Right | undefined,
  changed$: Observable<unknown>,
): OpenRequests {
  const open = new Set<IncomingMessage>()
  const hasLostRights = (request: IncomingMessage): boolean => {
    const before = grantedTo(request)
    if (before === undefined) return false
    try {
      return !isAllowed(guard(request)!, { role: before.role, keys: before.prefix ?? '' })
    } catch {
      return true
    }
  }
  return {
    add: (request, until) => {
      open.add(request)
      until.once('close', () => open.delete(request))
    },
    end$: changed$.pipe(
      tap(() => {
        for (const request of open) if (hasLostRights(request)) request.socket.destroy()
      }),
    ),
  }
}

/** Ends requests to the HTTP API whose clients have lost rights. */
export function revokeRequests(
  server: Server,
  guard: AccessGuard,
  changed$: Observable<unknown>,
): Observable<unknown> {
  const check = (request: IncomingMessage) => guard(request, targetOf(request.url ?? '/'))
  const { add, end$ } = trackRequests(check, changed$)
  server.on('request', add)
  return end$
}
