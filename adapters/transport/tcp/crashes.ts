// How a process that ends with an error tells its peers so, although its event loop never runs again.
import { filter, fromEvent, merge, share, type Observable } from 'rxjs'
import { callHere } from '../../disk/calls.ts'
import type { SocketLike } from '../../net/connection.ts'
import type { ConnectionFailure } from '../../net/failure.ts'

/** The number of the last ping of a process that crashes. */
export const CRASH_PING = Number.MAX_SAFE_INTEGER

/** Higher exit codes name a signal from outside. */
const LAST_ERROR_CODE = 127

/** An event of `process`, which reaches every copy of this module. */
const APPLICATION_CRASH = 'rxraft.applicationCrash'

/** Emits while this process exits with an error. */
export const crash$: Observable<unknown> = merge(
  fromEvent(process, 'exit').pipe(
    filter((code) => Number(code) !== 0 && Number(code) <= LAST_ERROR_CODE),
  ),
  fromEvent(process, APPLICATION_CRASH),
).pipe(share())

/** Makes `crash$` emit in a worker thread, which gets no `exit` event when its process ends. */
export const onApplicationCrash = (): boolean =>
  (process as NodeJS.EventEmitter).emit(APPLICATION_CRASH)

/** The alert `internal_error` without encryption, which no TLS 1.3 sends on an open connection. */
const PLAIN_ALERT = Uint8Array.of(21, 3, 3, 0, 2, 2, 80)

interface TlsInternals {
  readonly encrypted?: boolean
  readonly _handle?: { readonly fd?: number } | null
}

/** TLS passes on one write in each turn, so a ping behind another write never leaves. An alert then goes past it. */
export function alertIfBusy(socket: SocketLike): void {
  const { encrypted, _handle } = socket as TlsInternals
  if (encrypted !== true || socket.writableLength === 0) return
  // This fails if the socket is full, or if the platform does not show its descriptor.
  callHere('write', [_handle?.fd ?? -1, PLAIN_ALERT])
}

/** Whether the alert of `alertIfBusy` has ended a connection. Damaged bytes give other errors. */
export const isCrashAlert = ({ cause }: ConnectionFailure): boolean =>
  (cause as NodeJS.ErrnoException | undefined)?.code === 'ERR_SSL_BAD_RECORD_TYPE'
