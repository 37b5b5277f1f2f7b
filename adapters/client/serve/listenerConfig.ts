import { ConfigError } from '../../../lib/protocol/errors.ts'
import { descriptorLimit } from '../../disk/descriptors.ts'
import { resolveLimits, type ConnectionLimits } from '../../net/limits.ts'
import { checkCluster } from '../protocol/checkCluster.ts'

/** Options of a listener for clients, with defaults filled in. */
export interface ListenerConfig extends ConnectionLimits {
  readonly cluster: string
  readonly maxClients: number
  readonly maxDescriptors: number
}

/** Browsers slow down the timers of a hidden page to one a minute, so its pings may be that far apart. */
const IDLE_MS = 120_000

/** Two slow round trips and a login. A page waits longer, so that it learns why a handshake has failed. */
const HELLO_MS = 8_000

/** Fills in the defaults. Throws `ConfigError`. */
export function resolveListenerConfig(
  options: Partial<ListenerConfig> & Pick<ListenerConfig, 'cluster'>,
): ListenerConfig {
  const { cluster, maxClients = 16_384, idleTimeout = IDLE_MS, helloTimeout = HELLO_MS } = options
  checkCluster(cluster)
  if (!(maxClients >= 1)) throw new ConfigError('maxClients', maxClients, 'at least 1')
  const maxDescriptors = descriptorLimit(options.maxDescriptors)
  return {
    ...resolveLimits({ ...options, idleTimeout, helloTimeout }),
    cluster,
    maxClients,
    maxDescriptors,
  }
}
