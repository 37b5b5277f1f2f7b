import type { ProposeResult } from './connect/requests.ts'
import {
  AuthenticationFailed,
  ClientClosed,
  InvalidRequest,
  ServerError,
} from './protocol/errors.ts'
import type { LogEvent } from './protocol/logEvent.ts'
import type { EventPage, WatchSource } from './serve/logTailer.ts'

/** @deprecated Use `AuthenticationFailed`. */
export const Refused = AuthenticationFailed
/** @deprecated Use `AuthenticationFailed`. */
export type Refused = AuthenticationFailed
/** @deprecated Use `InvalidRequest`. */
export const Rejected = InvalidRequest
/** @deprecated Use `InvalidRequest`. */
export type Rejected = InvalidRequest
/** @deprecated Use `ServerError`. */
export const Failed = ServerError
/** @deprecated Use `ServerError`. */
export type Failed = ServerError
/** @deprecated Use `ClientClosed`. */
export const Closed = ClientClosed
/** @deprecated Use `ClientClosed`. */
export type Closed = ClientClosed
/** @deprecated Use `ProposeResult`. */
export type Proposed<R> = ProposeResult<R>
/** @deprecated Use `LogEvent`. */
export type Happened<T> = LogEvent<T>
/** @deprecated Use `EventPage`. */
export type Read<T> = EventPage<T>
/** @deprecated Use `WatchSource`. */
export type Source<T> = WatchSource<T>
