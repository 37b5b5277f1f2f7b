import { asyncScheduler, map, NEVER } from 'rxjs'
import { ConfigError, type NodeId } from 'rxraft'
import { prober, tcp, type TcpOptions } from 'rxraft/transport/tcp'
import { joinAddress, peerAddress, splitAddress } from './addresses.ts'
import type { CreateTransport } from './createReplica.ts'
import { bootstrapOf } from './bootstrapOption.ts'
import { discovery } from './discovery.ts'
import type { World } from './loop.ts'
import type { ReplicaOptions } from './options.ts'
import { parseProfile } from './rules/profile.ts'
import { MAX_ADDRESSES } from './rules/survey.ts'

export const DEFAULT_CLUSTER = 'rxraft'
const DEFAULT_PORT = 7001

export type NetworkOptions = Omit<
  ReplicaOptions<never, never, never>,
  'machine' | 'codec' | 'beforeStart'
>

export interface Network extends Pick<World, 'lookups$' | 'probe' | 'companion'> {
  /** This replica's address, if its options name one. */
  readonly address: string | undefined
  readonly createTransport: CreateTransport
}

/** Turns the options into lookups, probes and a transport. Opens nothing. Throws `ConfigError`. */
export function createNetwork(options: NetworkOptions, id: NodeId): Network {
  const { discover, advertise, dnsServers, scheduler = asyncScheduler } = options
  if (discover === undefined)
    return {
      address: undefined,
      lookups$: NEVER,
      probe: () => NEVER,
      createTransport: () => () => NEVER,
    }
  const { lookups$, ports, isFixed } = discovery(discover, dnsServers, scheduler)
  if (bootstrapOf(options).bootstrap === 1 && !isFixed) {
    const expected =
      '2 or more, or false: a lookup may show each replica only itself. For one server, leave out `discover`'
    throw new ConfigError('bootstrap', 1, expected)
  }
  const { listen = defaultListen(ports) } = options
  const { host, port } = checkAddress('listen', listen)
  const given =
    typeof advertise === 'function' || advertise === undefined
      ? undefined
      : peerAddress(String(advertise))
  if (given !== undefined && isWildcard(checkAddress('advertise', given).host))
    throw new ConfigError(
      'advertise',
      advertise,
      'an address at which other machines reach this one',
    )
  const address = given ?? (isWildcard(host) ? undefined : listen)
  return { address, lookups$, ...overTcp(options, id, listen, port) }
}

/** Without a `port` the system chooses one, so a probe cannot tell this replica its address. */
export function overTcp(
  options: NetworkOptions,
  id: NodeId,
  listen: string,
  port: number | undefined,
): Pick<Network, 'probe' | 'createTransport'> {
  const settings = tcpOptions(options, id, listen)
  const probe = prober(settings)
  return {
    probe: (address, own) =>
      probe(address, JSON.stringify(own)).pipe(
        map(({ text, localHost }) => ({
          profile: parseProfile(text),
          localAddress: localHost && port ? joinAddress(localHost, port) : undefined,
        })),
      ),
    createTransport: (answer) =>
      tcp({ ...settings, answerProbe: (text) => JSON.stringify(answer(parseProfile(text))) }),
  }
}

function tcpOptions(options: NetworkOptions, id: NodeId, listen: string): TcpOptions {
  const { secret, tls, cluster = DEFAULT_CLUSTER } = options
  const isLocal = /^(127\.|\[::1\]|localhost:)/.test(listen)
  if (secret === undefined && tls === undefined && !isLocal && !options.tcp?.insecureTrustNetwork)
    throw new ConfigError(
      'secret',
      secret,
      'the same on every replica, such as the output of `openssl rand -hex 32`',
    )
  return {
    maxUnknownPeers: MAX_ADDRESSES,
    backoff: [50, 500],
    // A starved replica must not drop a handshake for which the other end still waits.
    helloTimeout: 2_000,
    ...options.tcp,
    id,
    cluster,
    listen,
    peers: {},
    ...(secret !== undefined && { secret }),
    ...(tls !== undefined && { tls }),
  }
}

/** `::` takes IPv4 too. */
function defaultListen([port = DEFAULT_PORT, ...others]: readonly number[]): string {
  if (others.length > 0)
    throw new ConfigError('listen', undefined, 'given, because `discover` has several ports')
  return joinAddress('::', port)
}

const isWildcard = (host: string): boolean => host === '::' || host === '0.0.0.0'

function checkAddress(option: string, text: string): { host: string; port: number } {
  const address = splitAddress(text)
  if (address !== undefined) return address
  throw new ConfigError(
    option,
    text,
    "HOST:PORT with a port from 1 to 65535, such as '10.0.0.1:7001'",
  )
}
