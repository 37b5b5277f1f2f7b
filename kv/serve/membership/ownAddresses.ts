import { concatMap, EMPTY, exhaustMap, first, lastValueFrom, timer, type Observable } from 'rxjs'
import type { Status } from 'rxraft'
import type { CredentialSource } from '../../../extensions/admin/access/credentials.ts'
import {
  formatAddress,
  formatMemberAddresses,
  parseAddress,
  memberAddressesOf,
  displayMemberAddresses,
  type Address,
  type Member,
  type MemberAddresses,
} from '../../../extensions/admin/addresses.ts'
import { requestWithRetry } from '../../../extensions/admin/httpClient/requestWithRetry.ts'
import type { AnyNode } from '../../../extensions/admin/anyNode.ts'
import { currentStatus } from '../../../extensions/admin/currentStatus.ts'
import { logLine, type LogLine } from '../../../extensions/admin/monitoring/logLine.ts'

/** Milliseconds between two attempts. */
const PAUSE = 500

/** Addresses of a server by its own options, and the sockets that it listens on. */
export interface OwnAddresses extends MemberAddresses {
  readonly listens: Listens
}

export interface Listens {
  readonly http: Address
  /** For clients that use `rxraft/kv`. */
  readonly clients?: Address | undefined
}

/**
 * Updates the addresses of this server in the cluster's configuration if its options name others.
 * Emits a log line about the change, and completes.
 * It runs once after the start, so it does not undo a later `rxraft members add`. `others` are the
 * other servers in the options.
 */
export const publishOwnAddresses = (
  node: AnyNode,
  own: OwnAddresses | undefined,
  others: readonly Member[],
  credentials?: CredentialSource,
): Observable<LogLine> =>
  own === undefined
    ? EMPTY
    : timer(0, PAUSE).pipe(
        exhaustMap(() => publish(node, own, others, credentials).catch(() => undefined)),
        first((line) => line !== undefined),
        concatMap((line) => (line === '' ? EMPTY : [line])),
      )

/**
 * Resolves with a log line, with `''` if there is nothing to change, or with `undefined` if it is
 * too early to tell.
 */
async function publish(
  node: AnyNode,
  options: OwnAddresses,
  others: readonly Member[],
  credentials: CredentialSource | undefined,
): Promise<LogLine | '' | undefined> {
  const now = currentStatus(node)
  const { id, leader, members, commitIndex } = now
  const isIn = [...members.voters, ...members.learners].includes(id)
  const isCommitted = commitIndex > 0 && members.index <= commitIndex
  if (leader === undefined || !isIn || !isCommitted) return undefined
  const before = memberAddressesOf(members, id)
  const own = addressesNow(options, before)
  if (before !== undefined && hostsOf(before).some(isWildcard) && hostsOf(own).some(isWildcard)) {
    return logLine(
      'address-unusable',
      `other machines cannot reach ${id} at ${displayMemberAddresses(own)}: give an address of this machine in --advertise (with --join) or --member`,
    )
  }
  if (isSame(before, own) || !isBetter(own, before)) return ''
  await write(node, now, { [id]: formatMemberAddresses(own) }, others, credentials)
  const from = before === undefined ? '' : ` (before: ${displayMemberAddresses(before)})`
  return logLine(
    'address-changed',
    `changed the addresses of ${id} in the cluster to ${displayMemberAddresses(own)}${from}`,
  )
}

/**
 * Addresses by the options. If they name no port for `rxraft/kv` clients but the configuration
 * does, the result has the port that the server listens on. If that port is behind a proxy, the
 * configured address stays.
 */
export function addressesNow(
  { listens, ...fromOptions }: OwnAddresses,
  before: MemberAddresses | undefined,
): MemberAddresses {
  const known = before?.clients
  if (fromOptions.clients !== undefined || known === undefined) return fromOptions
  const [, { host, port }] = socketsOf(fromOptions)
  const isDirect = port === listens.http.port && hostsOf(before!).includes(parseAddress(known).host)
  if (!isDirect) return { ...fromOptions, clients: known }
  if (listens.clients === undefined) return fromOptions
  const isAnywhere = isWildcard(listens.clients.host)
  return {
    ...fromOptions,
    clients: formatAddress(isAnywhere ? { host, port: listens.clients.port } : listens.clients),
  }
}

const isSame = (before: MemberAddresses | undefined, own: MemberAddresses): boolean =>
  before !== undefined && formatMemberAddresses(before) === formatMemberAddresses(own)

export const isWildcard = (host: string): boolean => ['0.0.0.0', '::'].includes(host)

export const isLoopback = (host: string): boolean => /^(127\.[\d.]+|::1|localhost)$/.test(host)

/**
 * Whether the new addresses are usable. Others cannot connect to a wildcard address, and an address
 * of this machine only must not replace a public one.
 */
function isBetter(own: MemberAddresses, before: MemberAddresses | undefined): boolean {
  return (
    !hostsOf(own).some(isWildcard) && (before === undefined || !isLocal(own) || isLocal(before))
  )
}

const isLocal = (addresses: MemberAddresses): boolean => hostsOf(addresses).some(isLoopback)

const hostsOf = (addresses: MemberAddresses): string[] =>
  socketsOf(addresses).map(({ host }) => host)

export const socketsOf = ({ peer, http }: MemberAddresses): [peer: Address, http: Address] => [
  parseAddress(peer),
  parseAddress(http.replace(/^https?:\/\//, '')),
]

/** Changes the configuration: directly if this server leads, else with a request to the leader. */
async function write(
  node: AnyNode,
  { id, leader, members }: Status,
  addresses: Readonly<Record<string, string>>,
  others: readonly Member[],
  credentials: CredentialSource | undefined,
): Promise<void> {
  const change = { addresses, expected: members.index }
  if (leader === id) return void (await lastValueFrom(node.change(change)))
  const leaderAddresses = [
    others.find((it) => it.id === leader),
    memberAddressesOf(members, leader!),
  ]
  const servers = [...new Set(leaderAddresses.flatMap((it) => it?.http ?? []))]
  // `force`: skip the check that this server answers at its address, since it has just sent this
  // request.
  const ask = { method: 'POST', path: '/members?force=true' } as const
  const body = Buffer.from(JSON.stringify(change))
  const { status } = await requestWithRetry({ ...ask, body }, { servers, retryFor: 0, credentials })
  if (status !== 200) throw new Error(`answered with status ${status}`)
}
