import { catchError, EMPTY, interval, mergeMap, Observable, tap, type Subscriber } from 'rxjs'
import { withOffer, type Offer } from '../../lib/contracts/abilities.ts'
import { withBare } from '../../lib/contracts/bare.ts'
import { checkOutbound, encodable } from '../../lib/contracts/envelopeShapes.ts'
import type { Envelope } from '../../lib/protocol/messages.ts'
import type { Notice } from '../../lib/protocol/storage.ts'
import type { Transport } from '../../lib/types/adapterTypes.ts'
import { checkNode } from '../runtime.ts'
import { ConnectionFailure } from '../net/failure.ts'
import { crash$ } from './tcp/crashes.ts'
import { serverHandshake } from './tcp/handshake.ts'
import { acceptConnections } from '../net/listener.ts'
import { limitNotices, reportFailure } from '../net/notices.ts'
import { MAX_MISSED_PINGS } from '../net/keepAlive.ts'
import { endings, expiryWarnings } from '../net/security/renewal.ts'
import { PeerRegistry } from './tcp/peerRegistry.ts'
import { probeReplies } from './tcp/probes.ts'
import { resolveSettings, type Settings, type TcpOptions } from './tcp/settings.ts'
import { checkNames } from '../../lib/options/names.ts'

export type { TcpOptions } from './tcp/settings.ts'
export { prober, type Prober, type ProbeReply } from './tcp/probes.ts'
export { certifiedId } from '../net/security/certificates.ts'
export type { Certificates } from '../net/security/credentials.ts'
export type { CertificateSource } from '../net/security/credentials.ts'
export { endings, renewals } from '../net/security/renewal.ts'
export { ListenError } from '../net/failure.ts'

/** Milliseconds, at most, for an old connection to show that it is alive. */
const PROBE_MS = 500

/**
 * Connects the servers of a cluster by TCP, with one connection for each pair. Connections to other machines
 * need TLS 1.3. docs/internals/peer-protocol.md specifies the protocol.
 *
 * ```
 * outbound   --a-----b--c--|        messages to others
 * tcp        n----x---n------y---   messages from others, and notices
 * ```
 *
 * Messages to one peer arrive in order, or not at all. While a peer is down or slow, messages to it wait up
 * to a limit, and then the oldest are lost. Messages to this server itself and to ids without a known address
 * are lost at once.
 *
 * The transport learns new servers while it runs: from the addresses in outbound envelopes, and when they
 * connect.
 *
 * A fault ends only the connection on which it happens, and the peer is dialled again after a delay. Notices
 * report it: `peer-connected`, `peer-disconnected`, `peer-refused`, `peer-unreachable`, `peer-down`, `bad-frame`,
 * `peer-crashed`, `bad-message`, `queue-overflow`, `accept-failed` and `listening`. The notice `peer-sending`
 * repeats while a message takes long to arrive.
 *
 * Errors with `ListenError` if the server cannot listen, and with the error of its source. When its source
 * completes, it goes on. Unsubscribing closes all connections; the transport can be subscribed to again.
 *
 * Throws `ConfigError`, and `Unsupported` on Node.js before 20.16, and for `secret` on Deno and Bun.
 */
export function tcp(options: TcpOptions): Transport {
  checkNode()
  checkNames('tcp', options)
  const config = resolveSettings(options)
  const { cluster, security } = config
  const bare: Transport = (outbound) =>
    new Observable((subscriber) => run(config, { describe }, outbound, subscriber))
  const transport: Transport = (outbound) => outbound.pipe(checkOutbound(encodable), bare)
  const describe = () => ({
    cluster,
    certificates: security.current ? endings(security.current().tls) : [],
  })
  return Object.assign(withBare(transport, bare), { describe })
}

function run(
  config: Settings,
  offer: Offer,
  outbound: Observable<Envelope>,
  subscriber: Subscriber<Envelope | Notice>,
): void {
  const { security, listen, scheduler, helloTimeout, idleTimeout } = config
  const { report, forget } = limitNotices(
    (notice) => subscriber.next(notice.code === 'listening' ? withOffer(notice, offer) : notice),
    scheduler,
  )
  let opened = 0
  const context = {
    ...config,
    incarnation: config.newIncarnation(),
    report,
    forget,
    probeTimeout: Math.min(PROBE_MS, helloTimeout / 2),
    emit: (event: Envelope | Notice) => subscriber.next(event),
    nextNumber: () => ++opened,
  }
  const error = (cause: unknown): void => subscriber.error(cause)
  const peers = new PeerRegistry(context, error)
  subscriber.add(peers.subscription)

  const replyTo = probeReplies(config)
  const connections$ = acceptConnections(security, listen, config, report).pipe(
    mergeMap((accepted) =>
      serverHandshake(accepted.socket, (id) => peers.getOrAdd(id), context, replyTo).pipe(
        tap(accepted.release),
        catchError((cause: unknown) => {
          // A connection that ends before its hello is not worth a notice.
          if (!isDeparture(cause)) reportFailure(report, accepted.host, cause)
          return EMPTY
        }),
      ),
    ),
  )
  subscriber.add(
    connections$.subscribe({ next: (connection) => peers.establish(connection), error }),
  )
  if (security.current !== undefined) {
    const reportExpiry = (message: string): void => report('certificate', message)
    subscriber.add(expiryWarnings(security.current, scheduler).subscribe(reportExpiry))
  }
  const ticks$ = interval(idleTimeout / MAX_MISSED_PINGS, scheduler)
  subscriber.add(ticks$.subscribe(() => peers.tick()))
  subscriber.add(crash$.subscribe(() => peers.announceCrash()))
  subscriber.add(outbound.subscribe({ next: (envelope) => peers.send(envelope), error }))
}

const isDeparture = (cause: unknown): boolean =>
  cause instanceof ConnectionFailure && cause.code === 'peer-disconnected'
