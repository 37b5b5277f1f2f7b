import { concatMap, defer, distinct, EMPTY, exhaustMap, timer, type Observable } from 'rxjs'
import type { NodeId, Status } from 'rxraft'
import type { CredentialSource } from '../../../extensions/admin/access/credentials.ts'
import { memberAddressesOf } from '../../../extensions/admin/addresses.ts'
import { shortIdentity } from '../../../extensions/admin/membership/identities.ts'
import { send } from '../../../extensions/admin/httpClient/httpRequest.ts'
import type { AnyNode } from '../../../extensions/admin/anyNode.ts'
import { listedMembers, type MemberInfo } from '../../../extensions/admin/memberList.ts'
import { currentStatus, latestOf } from '../../../extensions/admin/currentStatus.ts'

/** The cluster has removed this server. */
export class Removed extends Error {
  constructor(id: NodeId, index: number) {
    super(
      `the cluster has removed ${id}, at index ${index}. ` +
        'Do not start it again. To come back, join under another id and with an empty directory',
    )
    this.name = 'Removed'
  }
}

/** Body of `GET /members`. */
export interface Membership {
  /** Name of the cluster. */
  readonly cluster?: string
  /** Identity of the cluster, if it has one yet. */
  readonly identity?: string | null
  readonly index: number
  readonly committed: boolean
  /** Only a cluster of replicas has it. */
  readonly wantedVoters?: number
  readonly members: readonly MemberInfo[]
}

/** Milliseconds between two checks. */
const PAUSE = 1_000

/** Milliseconds that another server has to respond. */
const TIMEOUT = 2_000

interface RemovalOptions {
  /** URLs of servers of the cluster, besides the members in the log. */
  readonly contacts?: readonly string[]
  /** Whether the directory says that this server has been a member. */
  readonly wasMember?: boolean
  /** Credentials for requests to the other servers. */
  readonly credentials?: CredentialSource | undefined
  readonly pause?: number
}

/**
 * Errors with `Removed` once the cluster has removed this server. Never completes.
 * The leader soon stops sending to a removed server, so its own log may lack the change. Therefore
 * a server without a leader also asks the others. If it never was a member, it emits once how to
 * add it.
 */
export function watchRemoval(
  node: AnyNode,
  cluster: string,
  past: RemovalOptions = {},
): Observable<string> {
  const { pause = PAUSE } = past
  return defer(() => {
    const look = checkMembership(node, cluster, past)
    return timer(pause, pause).pipe(exhaustMap(() => look()))
  }).pipe(
    concatMap((found) => {
      if (found instanceof Removed) throw found
      return found === undefined ? EMPTY : [found]
    }),
    distinct(),
  )
}

/**
 * Returns a function that checks the membership once. It asks other servers only if there was no
 * leader at the check before, either.
 */
function checkMembership(
  node: AnyNode,
  cluster: string,
  past: RemovalOptions,
): () => Promise<Removed | string | undefined> {
  let { wasMember = false } = past
  let wasAlone = false
  return async () => {
    const now = statusOf(node)
    if (now === undefined) return undefined
    const isIn = listedMembers(now.members).some(({ id }) => id === now.id)
    const isCommitted = now.commitIndex > 0 && now.members.index <= now.commitIndex
    // A membership can end before the first check.
    wasMember ||= (isIn && isCommitted) || latestOf(node.removed$) !== undefined
    if (wasMember && !isIn && isCommitted) return new Removed(now.id, now.members.index)
    const isAlone = !isIn || now.leader === undefined
    const isMissed = isAlone && wasAlone
    wasAlone = isAlone
    const known = isMissed ? await membershipFromOthers(now, cluster, past) : undefined
    if (known === undefined || !isRemovedFrom(known, now)) return undefined
    return wasMember ? new Removed(now.id, known.index) : formatOutsider(now.id, known)
  }
}

/** Tells the operator how to add a server that the cluster does not know. */
function formatOutsider(id: NodeId, { cluster = '', identity, members }: Membership): string {
  const ids = members.map((member) => member.id).join(', ')
  const name =
    typeof identity === 'string' ? `"${cluster}" ${shortIdentity(identity)}` : `"${cluster}"`
  return `${id} is not a member of cluster ${name} (${ids}). Add it: rxraft members add ${id} HOST:PORT,http://HOST:PORT`
}

function statusOf(node: AnyNode): Status | undefined {
  try {
    return currentStatus(node)
  } catch {
    return undefined
  }
}

/** Asks one server after the other until one knows the members. */
async function membershipFromOthers(
  now: Status,
  cluster: string,
  { contacts = [], credentials }: RemovalOptions,
): Promise<Membership | undefined> {
  const ids = listedMembers(now.members).map(({ id }) => id)
  const urls = ids
    .filter((id) => id !== now.id)
    .map((id) => memberAddressesOf(now.members, id)?.http)
  for (const server of new Set([...urls, ...contacts])) {
    const known = server === undefined ? undefined : await askForMembers(server, credentials)
    if (known !== undefined && isSameCluster(cluster, known)) return known
  }
  return undefined
}

/** Whether a committed configuration, at least as new as this server's own, lacks this server. */
export function isRemovedFrom(
  { index, committed, members }: Membership,
  { id, members: own }: Pick<Status, 'id' | 'members'>,
): boolean {
  return committed && index >= own.index && members.every((member) => member.id !== id)
}

/** False if the address belongs to a server of another cluster. */
export const isSameCluster = (cluster: string, known: Membership): boolean =>
  known.cluster === undefined || known.cluster === cluster

/** Asks once. `undefined` if the server does not say who the members are. */
export async function askForMembers(
  server: string,
  credentials: CredentialSource | undefined,
  consistency?: 'stale',
): Promise<Membership | undefined> {
  try {
    const { status, body } = await send(
      server,
      { method: 'GET', path: `/members${consistency ? `?consistency=${consistency}` : ''}` },
      TIMEOUT,
      credentials,
    )
    const known = JSON.parse(body.toString()) as Membership
    return status === 200 && Array.isArray(known.members) ? known : undefined
  } catch {
    return undefined
  }
}
