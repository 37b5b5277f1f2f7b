import { quote } from '../../net/failure.ts'
import { refusal } from '../../net/handshake.ts'
import type { Hello } from '../../net/hello.ts'
import { clientClusterName } from '../protocol/codes.ts'
import type { ListenerConfig } from './listenerConfig.ts'

/** What decides whether a listener takes one more client. */
interface ListenerState {
  readonly clients: number
  readonly isOutvoted: boolean
}

/** Throws `ConnectionFailure` for an authenticated client that must not connect. */
export function admitClient(hello: Hello, config: ListenerConfig, state: ListenerState): void {
  const cluster = clientClusterName(config.cluster)
  if (hello.cluster !== cluster) {
    throw refusal(`it asks for cluster ${quote(hello.cluster)}, and this is ${quote(cluster)}`)
  }
  if (state.clients >= config.maxClients)
    throw refusal(`${config.maxClients} clients are connected already`)
  if (state.isOutvoted) throw refusal('the state of this server differs from that of the others')
}
