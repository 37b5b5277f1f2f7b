/** Milliseconds between the pings of an idle page. Proxies often cut a connection after 60 s of silence. */
export const IDLE_PING_MS = 25_000

/** The one byte in a pong that answers no ping. */
export const PONG = {
  /** The server has heard nothing for a while, and asks for a ping. */
  wantsPing: 0,
  /** A long frame is arriving, and the client's pings wait behind it. */
  receiving: 1,
} as const
