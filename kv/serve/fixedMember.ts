import { concat, defer, EMPTY, map, merge, NEVER, Observable, switchMap, take } from 'rxjs'
import { raft, type Envelope, type Transport } from 'rxraft'
import { ownWrapper } from 'rxraft/internal'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'
import type { Credentials } from '../../extensions/admin/access/credentials.ts'
import { credentialsOf } from '../access/httpSecurity.ts'
import {
  formatMemberAddresses,
  parseMemberAddresses,
  type Member,
  type MemberAddresses,
} from '../../extensions/admin/addresses.ts'
import { warnOfOtherCluster } from './membership/findCluster.ts'
import { join } from './membership/join.ts'
import { wasMember } from './membership/membershipMarker.ts'
import { publishOwnAddresses } from './membership/ownAddresses.ts'
import { watchRemoval } from './membership/removal.ts'
import { refuseSecondCluster } from './membership/secondClusterMarker.ts'
import { gracefulShutdown } from './membership/shutdown.ts'
import { logLine, type LogLine } from '../../extensions/admin/monitoring/logLine.ts'
import type { ServeOptions } from '../serveOptions.ts'
import type { StoreNode } from '../store/types.ts'
import { engineOptions, fileOptions, type Launch, type NodeParts } from './launch.ts'

type Peers = readonly Member[]

/** A running backup, comparison or repair gets as long as on a replica. */
const WORK_MS = 20_000

/** Runs a server of a cluster whose members an operator changes. */
export const asFixedMember =
  (options: ServeOptions, peers: Peers): Launch =>
  (parts, beforeStart) =>
    new Observable((subscriber) => {
      const { joinOptions, http, clients, stop$ = NEVER } = options
      refuseSecondCluster(options.id, options.data)
      const node = fixedNode(options, peers, parts)
      beforeStart(node)
      const credentials = credentialsOf(options)
      const addresses = ownAddresses(options)
      const own = addresses && { ...addresses, listens: { http, clients } }
      const lines$ = merge(
        membership(node, options, peers, credentials),
        publishOwnAddresses(node, own, peers, credentials),
        joinOptions ? warnOfOtherCluster(node, { ...joinOptions, credentials }) : EMPTY,
      )
      subscriber.add(
        lines$.subscribe({
          next: (line) => subscriber.next(line),
          error: (cause: unknown) => subscriber.error(cause),
        }),
      )
      stop$
        .pipe(
          take(1),
          switchMap(() => concat(gracefulShutdown(node), node.tools.finishWork(WORK_MS))),
        )
        .subscribe(subscriber)
      subscriber.add(node.connect())
    })

/** Creates the node, and opens nothing. Throws `ConfigError`. */
export function fixedNode(options: ServeOptions, peers: Peers, parts?: NodeParts): StoreNode {
  const { id, cluster, members, priorities } = options
  return raft({
    ...engineOptions(options, parts),
    id,
    members: members.map((member) => member.id),
    witnesses: members.filter((member) => member.isWitness).map((member) => member.id),
    addresses: Object.fromEntries(
      members.map((member) => [member.id, formatMemberAddresses(member)]),
    ),
    ...(priorities !== undefined && { priorities }),
    storage: file(options.data, { ...fileOptions(options, parts), cluster, server: id }),
    transport: createTransport(options, peers, parts),
  })
}

/** Addresses of this server, as its options say. */
export function ownAddresses({
  id,
  joinOptions,
  members,
}: ServeOptions): MemberAddresses | undefined {
  const addresses = joinOptions ?? members.find((member) => member.id === id)
  if (addresses === undefined) return undefined
  const { peer, http, clients } = addresses
  return { peer, http, ...(clients !== undefined && { clients }) }
}

/**
 * Joins the cluster if the options say so, then watches whether the cluster removes this server.
 */
function membership(
  node: StoreNode,
  options: ServeOptions,
  peers: Peers,
  credentials: () => Credentials,
): Observable<LogLine> {
  const { id, cluster, data, joinOptions } = options
  const others = peers.flatMap((peer) => (peer.id === id ? [] : [peer.http]))
  const contacts = joinOptions === undefined ? others : joinOptions.contacts
  const joined$ =
    joinOptions === undefined ? EMPTY : join(node, { ...joinOptions, credentials }, data, others)
  return concat(
    joined$,
    defer(() =>
      watchRemoval(node, cluster, { contacts, credentials, wasMember: wasMember(data) }),
    ).pipe(map((message) => logLine('not-member', message))),
  )
}

/** Creates the TCP transport. It gets the peer addresses only, and no client addresses. */
function createTransport(options: ServeOptions, peers: Peers, parts?: NodeParts): Transport {
  const { id, cluster, listen, secret, tls } = options
  const transport = tcp({
    ...parts?.limits.sizes.tcp,
    id,
    cluster,
    listen: listen!,
    peers: Object.fromEntries(peers.map(({ id, peer }) => [id, peer])),
    ...(secret !== undefined && { secret }),
    ...(tls !== undefined && { tls }),
  })
  return ownWrapper(
    transport,
    (inner) => (outbound) => outbound.pipe(map(withPeerAddress()), inner),
  )
}

/**
 * Replaces the addresses of the receiver by its peer address. Cached, since addresses rarely
 * change.
 */
function withPeerAddress(): (envelope: Envelope) => Envelope {
  const peers = new Map<string, string>()
  return (envelope) => {
    const { address } = envelope
    if (address === undefined) return envelope
    const peer = peers.get(address) ?? parseMemberAddresses(address).peer
    peers.set(address, peer)
    return { ...envelope, address: peer }
  }
}
