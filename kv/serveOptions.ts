import type { Observable } from 'rxjs'
import type { ArchiveOptions, ArchiveTarget } from 'rxraft/archive'
import type { LeaveOptions, ReplicaOptions } from 'rxraft/replica'
import type { SecurityOptions } from './access/securityOptions.ts'
import type { Address, Member, MemberAddresses } from '../extensions/admin/addresses.ts'
import type { LimitOptions } from './limits/limits.ts'
import type { JoinOptions } from './serve/membership/join.ts'
import type { Setting } from '../extensions/admin/monitoring/monitor.ts'
import type { Tuning } from './tuning.ts'

export type { Setting }

/** How a replica finds its cluster. */
export interface ReplicaSettings extends Pick<
  ReplicaOptions<never, never, never>,
  'discover' | 'voters' | 'bootstrap' | 'dnsServers'
> {
  /** Only for a directory of version 0.1, which does not name its server. */
  readonly id?: string | undefined
  /** Default: the addresses that it listens on. The address that it finds stands for all interfaces. */
  readonly advertise?: MemberAddresses | undefined
}

/** Options of one server of the cluster. */
export interface ServeOptions extends SecurityOptions, LimitOptions, Tuning {
  /** For a replica with an empty directory, only the beginning of its id. */
  readonly id: string
  readonly cluster: string
  /** Directory of the log and of the snapshots. */
  readonly data: string
  /** Where the server listens to its peers, as `HOST:PORT`. Only a replica has a default. */
  readonly listen?: string | undefined
  /** Where the server listens to HTTP. */
  readonly http: Address
  /** Where the server listens to clients that use `rxraft/kv`. Default: nowhere. */
  readonly clients?: Address
  /** Initial members of the cluster, including this server. Empty if it joins a cluster. */
  readonly members: readonly Member[]
  /** Priority of each initial member: servers with a higher one lead if they can. */
  readonly priorities?: Readonly<Record<string, number>>
  readonly joinOptions?: JoinOptions
  /** Set for a replica, which has neither `members` nor `joinOptions`. */
  readonly replica?: ReplicaSettings
  /** How a replica passes its vote on after `stop$`. */
  readonly leave?: LeaveOptions
  /**
   * Whether to refuse an empty directory, because this server has been in the cluster. Default:
   * false.
   */
  readonly isExisting?: boolean
  readonly adaptiveTimeouts?: { readonly atLeast: number }
  readonly holdLevel?: boolean
  /** Maximum size of a value, in bytes. */
  readonly maxValueBytes: number
  /** Size of each log file, in bytes. */
  readonly segmentSize?: number
  /** Number of old log files to keep. Default: 0. */
  readonly keepSegments?: number
  /** Maximum number of file descriptors. Default: the limit of the process. */
  readonly maxDescriptors?: number
  /**
   * Whether to forward requests to the leader if only the leader can answer them. If false, clients
   * are redirected. Default: true.
   */
  readonly forward?: boolean
  /**
   * Stops the server when it emits: the server transfers leadership, takes a snapshot, and
   * completes. Default: never.
   */
  readonly stop$?: Observable<unknown>
  /** Where the leader keeps backups. Default: nowhere. */
  readonly archive?: ArchiveOptions & { readonly target: ArchiveTarget }
  /** What these options were made from, for `rxraft debug`. */
  readonly settings?: readonly Setting[]
}
