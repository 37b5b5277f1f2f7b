import { quote } from '../../net/failure.ts'
import { refusal } from '../../net/handshake.ts'
import type { Hello } from '../../net/hello.ts'
import { clientClusterName } from '../protocol/codes.ts'
import { ClientRefusal } from './clientRefusal.ts'
import type { ListenerConfig } from './listenerConfig.ts'

/** What decides whether a listener takes one more client. */
interface ListenerState {
  readonly clients: number
  readonly isOutvoted: boolean
  readonly isClosing: boolean
}

export const serverStops = (): ClientRefusal =>
  new ClientRefusal('unavailable', 'this server stops')

/** Throws `ConnectionFailure` for an authenticated client that must not connect. */
export function admitClient(hello: Hello, config: ListenerConfig, state: ListenerState): void {
  const cluster = clientClusterName(config.cluster)
  if (hello.cluster !== cluster) {
    throw refusal(`it asks for cluster ${quote(hello.cluster)}, and this is ${quote(cluster)}`)
  }
  if (state.isClosing) throw serverStops()
  if (state.isOutvoted) {
    const message = 'the state of this server differs from that of the others'
    throw new ClientRefusal('unavailable', message, { isForOldClients: true })
  }
  if (state.clients >= config.maxClients) {
    const message = `${config.maxClients} clients are connected already`
    const advice = `new clients are refused, because ${message}: spread them over more servers, or raise \`maxClients\``
    throw new ClientRefusal('full', message, { advice, isForOldClients: true })
  }
}
