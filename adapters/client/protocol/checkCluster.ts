import { ConfigError } from '../../../lib/protocol/errors.ts'
import { isText } from '../../net/hello.ts'
import { isValidServerId } from '../../net/security/identity.ts'
import { clientClusterName } from './codes.ts'

/** Throws `ConfigError` for a name that no cluster with clients can have. */
export function checkCluster(cluster: string): void {
  const longest = `client-${'0'.repeat(32)}`
  if (isText(clientClusterName(cluster)) && isValidServerId(longest, clientClusterName(cluster)))
    return
  throw new ConfigError('cluster', cluster, "a name of at most 180 bytes, such as 'accounts'")
}
