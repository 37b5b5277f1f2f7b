import { messageOf, type Difference } from 'rxraft'
import type { Credentials } from '../access/credentials.ts'
import type { MemberAddresses } from '../addresses.ts'
import type { LimitUsage } from '../limitUsage.ts'
import { shortIdentity } from '../membership/identities.ts'
import { jsonIn, HttpError, NOT_RXRAFT, send, type HttpResponse } from './httpRequest.ts'
import type { MemberInfo } from '../memberList.ts'
import type { Waiting } from '../anyNode.ts'

/** Body of `GET /status`. */
export interface StatusBody {
  readonly id: string
  /** Name of the cluster. */
  readonly cluster?: string
  /** Identity of the cluster, 32 hexadecimal digits. `null` until the members have agreed on it. */
  readonly identity?: string | null
  /**
   * Servers that must run before the cluster gets an identity. Only the leader knows them.
   */
  readonly unidentified?: readonly string[]
  /** Addresses of the server, as its own options say. */
  readonly place?: MemberAddresses
  readonly role: string
  readonly term: number
  readonly leader: string | null
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly isCaughtUp?: boolean
  /** Why the server knows no leader. */
  readonly whyNoLeader?: string | null
  readonly lastIndex: number
  readonly snapshotIndex: number
  readonly members: readonly MemberInfo[]
  readonly version?: string
  /** Witnesses do not send it. */
  readonly level?: number
  /** The highest version of the machine in the code of each server. */
  readonly versions?: Readonly<Record<string, number>>
  /** Bytes where the log is. `null` if the server does not know them. */
  readonly disk?: { readonly free: number; readonly size: number } | null
  readonly limits?: LimitUsage
  readonly difference?: Difference
  readonly waiting?: Waiting
  /** Set if the server passes requests below `/servers/ID` to that member. */
  readonly relays?: true
}

/** Status of a server, or the error of the request. */
export interface ServerStatus {
  readonly server: string
  readonly status?: StatusBody
  readonly error?: string
}

export interface LeaderFound {
  readonly id: string
  readonly term: number
  readonly http: string | undefined
}

/** Requests the status of all servers at once. */
export function clusterStatus(
  servers: readonly string[],
  credentials?: Credentials,
  timeout = 2_000,
): Promise<ServerStatus[]> {
  const request = { method: 'GET', path: '/status' } as const
  return Promise.all(
    servers.map(async (server) => {
      try {
        const response = await send(server, request, timeout, credentials)
        if (response.status !== 200) throw new HttpError(response)
        return { server, status: statusIn(response) }
      } catch (error) {
        return { server, error: messageOf(error) }
      }
    }),
  )
}

/** Many applications have a page `/status` of their own. */
export function statusIn(response: HttpResponse): StatusBody {
  const status = jsonIn<StatusBody | null>(response)
  if (typeof status?.id === 'string' && Array.isArray(status.members)) return status
  throw new Error(`${response.server} ${NOT_RXRAFT}`)
}

/** An address that always leads to this member, also through a load balancer. */
export const addressVia = (server: string, id: string): string =>
  `${server.replace(/\/servers\/[^/]+$/, '')}/servers/${encodeURIComponent(id)}`

/** Adds the members that have not answered, if a server of an application relays to them. */
export async function withRelayed(
  given: readonly ServerStatus[],
  credentials?: Credentials,
): Promise<ServerStatus[]> {
  const relay = given.find(({ status }) => status?.relays)
  const others = (relay?.status?.members ?? [])
    .filter(({ id }) => given.every(({ status }) => status?.id !== id))
    .map(({ id }) => addressVia(relay!.server, id))
  return [...given, ...(await clusterStatus(others, credentials, 5_000))]
}

/** The leader of the highest term that any of the servers reports. */
export function leaderAmong(all: readonly ServerStatus[]): LeaderFound | undefined {
  let found: LeaderFound | undefined
  for (const { status } of all) {
    if (status === undefined || status.leader === null || status.term <= (found?.term ?? -1))
      continue
    const { leader: id, term, members } = status
    found = { id, term, http: members.find((member) => member.id === id)?.http }
  }
  return found
}

/** Formats the name and identity of the cluster, or which servers delay its identity. */
export function formatCluster({ cluster = '', identity, unidentified = [] }: StatusBody): string {
  if (typeof identity === 'string') return `, cluster "${cluster}" ${shortIdentity(identity)}`
  const [first, ...others] = unidentified
  if (first === undefined) return ''
  return `, no identity yet: ${unidentified.join(', ')} ${others.length === 0 ? 'has' : 'have'} not stored it`
}
