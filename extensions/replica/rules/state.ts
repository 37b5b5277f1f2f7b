import type { Index, MembershipChange, Millis, NodeId } from 'rxraft'
import type { Profile, Saved } from './profile.ts'
import type { View } from './view.ts'

export interface Settings {
  readonly incarnation: string
  readonly voters: number
  readonly bootstrap: number | false
  /** The option `bootstrap.until` in words, if that has decided `bootstrap`. */
  readonly bootstrapUntil?: string | undefined
  /** There is no `discover`. */
  readonly isAlone: boolean
  /** The replicas are processes that share a directory. */
  readonly isSameHost: boolean
  /** This replica's address, if its options name one. */
  readonly address: string | undefined
  /** Turns this replica's address into the text for the log. */
  readonly advertise: (address: string) => string
}

/** The latest profile of another replica. */
export interface Peer {
  readonly profile: Profile
  readonly heardAt: Millis
}

/** The latest probe of an address, and the latest result: an id or a failure. */
export interface Probe {
  readonly sentAt: Millis
  readonly news: string
  readonly isOpen: boolean
  /** The latest lookup had the address when the probe left. */
  readonly isListed: boolean
  readonly id?: NodeId | undefined
  /** The reply, if the lookup has led to that replica. */
  readonly found?: Profile | undefined
  readonly failure?: string | undefined
  /** How long the latest result took. */
  readonly took?: Millis
}

export interface Lookup {
  /** Each address, and until when it counts. */
  readonly listed: ReadonlyMap<string, Millis>
  /** When the last new address came. */
  readonly grownAt: Millis
  readonly failure?: string
}

/** What the leader asks its engine for. */
export type Action =
  | { readonly type: 'change'; readonly plan: MembershipChange }
  | { readonly type: 'transfer'; readonly to: NodeId }

/** On one host: too few places with a vote have a process. */
export interface Shortfall {
  /** How many more of them must get one. */
  readonly lacking: number
  /** The paths of those that exist. */
  readonly free: readonly string[]
  /** The numbers of the places that have a process, but no vote. */
  readonly standbys: readonly number[]
  readonly running: number
}

export interface ReplicaState {
  readonly settings: Settings
  readonly now: Millis
  readonly view: View
  readonly saved: Saved
  readonly address: string | undefined
  /** `undefined` before the first result. */
  readonly lookup: Lookup | undefined
  readonly peers: ReadonlyMap<NodeId, Peer>
  readonly probes: ReadonlyMap<string, Probe>
  /** The part of the profile that others must learn at once. */
  readonly news: string
  /** Addresses to probe after this step. */
  readonly due: readonly string[]
  /** Since when nothing is in the way of an attempt. */
  readonly clearSince: Millis | undefined
  /** When this incarnation began its latest attempt. */
  readonly attemptAt: Millis
  readonly leaderlessSince: Millis | undefined
  /** A configuration with this newcomer. */
  readonly joinedAt: Index | undefined
  readonly leaving: Profile['leaving']
  readonly leavingSince: Millis | undefined
  /** The number of voters for which a caller of `resize` waits. */
  readonly resize: number | undefined
  readonly shortfall: Shortfall | undefined
  /** The one action that is under way. */
  readonly action: Action | undefined
}

export type ReplicaEvent =
  | { readonly type: 'tick' | 'actionEnded' }
  | { readonly type: 'listed'; readonly addresses: readonly string[] }
  | { readonly type: 'lookupFailed'; readonly failure: string }
  | { readonly type: 'probed'; readonly profile: Profile }
  | ({ readonly type: 'replied'; readonly address: string } & Reply)
  | { readonly type: 'probeFailed'; readonly address: string; readonly failure: string }
  | { readonly type: 'leave'; readonly needsSuccessor: boolean; readonly hasWork: boolean }
  | { readonly type: 'counted'; readonly shortfall: Shortfall | undefined }
  | { readonly type: 'resize'; readonly voters: number | undefined }

export interface Reply {
  readonly profile: Profile
  /** This replica's port, on the interface by which it has reached the other. */
  readonly localAddress: string | undefined
}

export const initialState = (settings: Settings, saved: Saved, view: View): ReplicaState => ({
  settings,
  now: 0,
  view,
  saved,
  address: settings.address,
  lookup: undefined,
  peers: new Map(),
  probes: new Map(),
  news: '',
  due: [],
  clearSince: undefined,
  attemptAt: -Infinity,
  leaderlessSince: undefined,
  joinedAt: undefined,
  leaving: undefined,
  leavingSince: undefined,
  resize: undefined,
  shortfall: undefined,
  action: undefined,
})

export const save = (state: ReplicaState, change: Partial<Saved>): ReplicaState => ({
  ...state,
  saved: { ...state.saved, ...change },
})

export const advertised = ({ address, settings }: ReplicaState): string | undefined =>
  address && settings.advertise(address)

export const leaderlessFor = ({ now, leaderlessSince = now }: ReplicaState): Millis =>
  now - leaderlessSince
