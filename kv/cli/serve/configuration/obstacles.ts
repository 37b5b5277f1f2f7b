import { accessSync, constants, existsSync, statSync } from 'node:fs'
import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { dirname, resolve } from 'node:path'
import {
  formatAddress,
  parseAddress,
  type Address,
} from '../../../../extensions/admin/addresses.ts'
import { clientsWarning } from '../../../access/clientsWarning.ts'
import type { ServeOptions } from '../../../serveOptions.ts'

/** Says why a server or its cluster cannot start with these options, on any machine. */
export const findObstacle = (options: ServeOptions): string | undefined =>
  sharedPort(options) ?? sharedAddress(options)

/** Says what would fail on this machine and for this user, or between machines. The server may run elsewhere. */
export const findDoubts = (options: ServeOptions): string[] =>
  [
    ...portsOf(options).map(foreignHost),
    unreachableListener(options),
    wildcardAddress(options),
    unusableDirectory(options),
    clientsWarning(options),
    ...(options.accessFile?.warnings ?? []),
  ].filter((doubt) => doubt !== undefined)

type Port = readonly [flag: string, address: Address]

const portsOf = ({ listen, http, clients }: ServeOptions): Port[] => [
  ...(listen ? [['--listen', parseAddress(listen)] as const] : []),
  ['--http', http],
  ...(clients ? [['--clients', clients] as const] : []),
]

const isWildcard = (host: string): boolean => host === '0.0.0.0' || host === '::'

const isLoopback = (host: string): boolean => /^(127\.[\d.]+|::1|localhost)$/i.test(host)

/** `0.0.0.0` takes a port on all addresses of IPv4, and `::` on those of IPv6, too. */
const covers = (host: string, other: string): boolean =>
  host === other || host === '::' || (host === '0.0.0.0' && isIP(other) !== 6)

function sharedPort(options: ServeOptions): string | undefined {
  const pair = findPair(
    portsOf(options),
    ([, a], [, b]) => a.port === b.port && (covers(a.host, b.host) || covers(b.host, a.host)),
  )
  if (pair === undefined) return undefined
  const [[first], [second, { port }]] = pair
  return `option '${second}' has port ${port}, as '${first}' has: give each a port of its own`
}

/** Members may share an HTTP address, such as that of a proxy. */
function sharedAddress({ members }: ServeOptions): string | undefined {
  const pair = findPair(members, (a, b) => a.peer.toLowerCase() === b.peer.toLowerCase())
  if (pair === undefined) return undefined
  const [a, b] = pair
  return `option '--member' has ${a.peer} for both ${a.id} and ${b.id}: give each server its own address`
}

function findPair<T>(items: readonly T[], isClash: (a: T, b: T) => boolean): [T, T] | undefined {
  const pairs = items.flatMap((a, i) => items.slice(i + 1).map((b): [T, T] => [a, b]))
  return pairs.find(([a, b]) => isClash(a, b))
}

function foreignHost([flag, { host }]: Port): string | undefined {
  if (isIP(host) !== 4 || isWildcard(host) || isLoopback(host)) return undefined
  const own = Object.values(networkInterfaces()).flat()
  if (own.some((it) => it?.address === host)) return undefined
  return `option '${flag}' has ${host}, which is no address of this machine: a server cannot start here`
}

/** `undefined` for a replica, which finds its own. */
const ownAddresses = ({ id, joinOptions, members }: ServeOptions) =>
  joinOptions ?? members.find((member) => member.id === id)

function unreachableListener(options: ServeOptions): string | undefined {
  const peer = ownAddresses(options)?.peer
  if (peer === undefined || options.listen === undefined) return undefined
  const { host } = parseAddress(peer)
  if (!isLoopback(parseAddress(options.listen).host) || !isIP(host) || isLoopback(host))
    return undefined
  return `option '--listen' has ${options.listen}, but the others look for ${options.id} at ${peer}: listen there, or on 0.0.0.0`
}

function wildcardAddress(options: ServeOptions): string | undefined {
  const own = ownAddresses(options)
  if (own === undefined) return undefined
  const all = [own.peer, own.http.replace(/^https?:\/\//, '')].map(parseAddress)
  const wildcard = all.find(({ host }) => isWildcard(host))
  if (wildcard === undefined) return undefined
  const flag = options.joinOptions ? '--advertise' : '--member'
  return `other machines cannot reach ${options.id} at ${formatAddress(wildcard)}: give an address of this machine in '${flag}'`
}

function unusableDirectory({ data, isExisting }: ServeOptions): string | undefined {
  let nearest = resolve(data)
  if (isExisting && !existsSync(nearest))
    return `option '--existing' needs the data of an earlier start, but there is no ${data}`
  while (!existsSync(nearest) && dirname(nearest) !== nearest) nearest = dirname(nearest)
  if (!statSync(nearest).isDirectory())
    return `option '--data' needs a directory, but ${nearest} is a file`
  try {
    accessSync(nearest, constants.W_OK | constants.X_OK)
    return undefined
  } catch {
    return `option '--data' needs a directory to write to, but this user may not write to ${nearest}`
  }
}
