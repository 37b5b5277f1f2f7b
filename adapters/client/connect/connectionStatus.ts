import type { ConnectionRefusal } from '../protocol/refusals.ts'

/** A value of `client.connection$`. It has a `code` if a server has refused the connection. */
export type ConnectionStatus =
  /** The first attempt runs, at the start or after a lost connection. `reason` says how that was lost. */
  | { readonly state: 'connecting'; readonly reason?: string; readonly code?: undefined }
  | { readonly state: 'connected'; readonly reason?: undefined; readonly code?: undefined }
  /** No server is reachable, has room, or can serve. Calls wait until their timeout, and the client keeps trying. */
  | {
      readonly state: 'offline'
      readonly reason: string
      readonly code?: ConnectionRefusal | undefined
    }
  /** The servers refuse this client, as after a logout. Calls fail, and the client keeps trying. */
  | {
      readonly state: 'refused'
      readonly reason: string
      readonly code?: ConnectionRefusal | undefined
    }
  | { readonly state: 'closed'; readonly reason: string; readonly code?: undefined }
