import { quote } from '../../net/failure.ts'
import { refusal } from '../../net/handshake.ts'
import type { Hello } from '../../net/hello.ts'
import { clientClusterName } from '../protocol/codes.ts'
import { ClientRefusal } from './clientRefusal.ts'
import type { ListenerConfig } from './listenerConfig.ts'
import { tooOld } from '../../net/oldRelease.ts'
import { READS_CODES } from '../protocol/refusals.ts'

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
  if (hello.to !== READS_CODES) {
    const advice = tooOld('a client', '0.6')
    throw new ClientRefusal('login', tooOld('the client', '0.6'), { advice, isForOldClient: true })
  }
  if (state.isClosing) throw serverStops()
  if (state.isOutvoted) {
    const message = 'the state of this server differs from that of the others'
    throw new ClientRefusal('unavailable', message)
  }
  if (state.clients >= config.maxClients) {
    const message = `${config.maxClients} clients are connected already`
    const advice = `new clients are refused, because ${message}: spread them over more servers, or raise \`maxClients\``
    throw new ClientRefusal('full', message, { advice })
  }
}
