import { createServer, type IncomingMessage, type Server } from 'node:http'
import { createServer as createSecureServer } from 'node:https'

/**
 * A certificate, its key, and the authority that signs the certificates of the other side. Either
 * paths or contents, as PEM.
 */
export interface TlsFiles<CA extends string | undefined = string | undefined> {
  readonly ca: CA
  readonly cert: string
  readonly key: string
}

/** Milliseconds that a request may take to arrive. */
const REQUEST_TIMEOUT = 60_000

/**
 * Milliseconds that idle connections stay open. Longer than load balancers keep them (up to 10
 * minutes): if the server closed first, a request on its way would be lost.
 */
const KEEP_ALIVE = 620_000

/** Creates an HTTP server, or an HTTPS server that reads its certificate again when it changes. */
export function httpServer(
  tls: (() => TlsFiles) | undefined,
  isUpgrade: (request: IncomingMessage) => boolean,
): Server {
  const options = {
    requestTimeout: REQUEST_TIMEOUT,
    keepAliveTimeout: KEEP_ALIVE,
    // Node.js 24.9 and later call this. Older versions emit `upgrade` for every offer.
    shouldUpgradeCallback: isUpgrade,
  }
  if (tls === undefined) return createServer(options)
  let last = tls()
  const server = createSecureServer({ ...options, ...contextOf(last), ...clientCertificates(last) })
  return server.prependListener('connection', () => {
    const next = tls()
    if (next !== last) server.setSecureContext(contextOf(next))
    last = next
  })
}

/**
 * Client certificates are optional, because clients may send a token instead. Requested only with
 * an own authority: by default Node.js accepts certificates of all public ones.
 */
const clientCertificates = ({ ca }: TlsFiles) => ({
  requestCert: ca !== undefined,
  rejectUnauthorized: false,
})

const contextOf = ({ ca, cert, key }: TlsFiles) => ({
  cert,
  key,
  minVersion: 'TLSv1.2' as const,
  ...(ca !== undefined && { ca }),
})

/** Name of the event for a connection that is ready for requests. */
export const connectionEvent = (server: Server): 'connection' | 'secureConnection' =>
  'setSecureContext' in server ? 'secureConnection' : 'connection'
