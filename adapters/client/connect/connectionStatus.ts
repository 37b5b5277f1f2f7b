/** A value of `client.connection$`. */
export type ConnectionStatus =
  /** The first attempt runs, at the start or after a lost connection. `reason` says how that was lost. */
  | { readonly state: 'connecting'; readonly reason?: string }
  | { readonly state: 'connected'; readonly reason?: undefined }
  /** No server is reachable, has room, or can serve. Calls wait until their timeout, and the client keeps trying. */
  | { readonly state: 'offline'; readonly reason: string }
  /** The servers refuse this client, as after a logout. Calls fail, and the client keeps trying. */
  | { readonly state: 'refused'; readonly reason: string }
  | { readonly state: 'closed'; readonly reason: string }
