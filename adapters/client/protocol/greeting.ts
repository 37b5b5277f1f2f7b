/**
 * Since version 0.6, a server begins with a `session` response of this number. Its index has a bit for each
 * capability that came later. A client ignores the bits that it does not know. Its term is the server's
 * `maxFrameBytes`, or 0 in version 0.6.
 */
export const GREETING = 0

const FORWARDS = 1
const ASKS_FOR_PINGS = 2
const KNOWS_FLOORS = 4

/** What a server can do. It closes the connection at a request that it does not know. */
export interface Capabilities {
  /** It takes `secret` and `sessionFor`. */
  readonly knowsOwners: boolean
  readonly hasLiveQueries: boolean
  /** As a follower, it forwards commands, sessions and acknowledgements to the leader. */
  readonly forwards: boolean
  /** It asks a silent client for a ping before it closes the connection, so clients may ping seldom. */
  readonly asksForPings: boolean
  /** It takes the flag of a floor in the head of a frame. */
  readonly knowsFloors: boolean
  /** `Infinity` if the server does not tell it. One that does also takes `frameLimit`. */
  readonly maxFrameBytes: number
}

/** Servers up to version 0.5 send no greeting. */
export const NO_CAPABILITIES: Capabilities = {
  knowsOwners: false,
  hasLiveQueries: false,
  forwards: false,
  asksForPings: false,
  knowsFloors: false,
  maxFrameBytes: Infinity,
}

export const encodeGreeting = ({ forwards }: Pick<Capabilities, 'forwards'>): number =>
  (forwards ? FORWARDS : 0) | ASKS_FOR_PINGS | KNOWS_FLOORS

export const decodeGreeting = (bits: number, maxFrameBytes: number): Capabilities => ({
  knowsOwners: true,
  hasLiveQueries: true,
  forwards: (bits & FORWARDS) !== 0,
  asksForPings: (bits & ASKS_FOR_PINGS) !== 0,
  knowsFloors: (bits & KNOWS_FLOORS) !== 0,
  maxFrameBytes: maxFrameBytes || Infinity,
})
