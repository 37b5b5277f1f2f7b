import { ConfigError } from 'rxraft'
import type { AnyOptions } from './start.ts'

/** Compose passes an unset variable as an empty one. */
const isSet = (value: unknown): boolean =>
  Array.isArray(value) ? value.some(isSet) : value !== undefined && value !== ''

const isSeveral = (value: unknown): boolean => typeof value === 'number' && value > 1

/** The options that mean something only to a replica with peers. */
const FOR_PEERS = {
  secret: isSet,
  tls: isSet,
  listen: isSet,
  advertise: isSet,
  dnsServers: isSet,
  tcp: isSet,
  voters: isSeveral,
  bootstrap: isSeveral,
} satisfies Partial<Record<keyof AnyOptions, (value: unknown) => boolean>>

/** Throws `ConfigError` if a replica without `discover` was meant to have peers: each copy would be a cluster of its own. */
export function checkLoneOptions(options: AnyOptions): void {
  const given = Object.entries(FOR_PEERS)
    .filter(([name, isForPeers]) => isForPeers(options[name as keyof AnyOptions]))
    .map(([name]) => `\`${name}\``)
    .join(' and ')
  if (given === '') return
  throw new ConfigError(
    'discover',
    undefined,
    `given, as in \`discover: 'app-peers:7001'\`, because only a cluster needs ${given}. Without it, each replica would keep data of its own. For a single server, leave out ${given}`,
  )
}
