import { otherRuntime, Unsupported } from '../../runtime.ts'
import { ANY_SERVER, identityUri } from './identity.ts'

type Versions = Readonly<Partial<Record<string, string>>>

/** The remedy between servers: one certificate, which is its own authority, is shared as a secret is. */
export const useSharedCertificate = (cluster: string): string =>
  'give every server `tls: { ca: cert, cert, key }` instead, with the contents of the two files from ' +
  '`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 3650 -subj /CN=rxraft ' +
  `-addext "subjectAltName=URI:${identityUri(cluster, ANY_SERVER)}" -keyout cluster.key -out cluster.crt\``

/** The remedy between clients and servers. */
export const USE_WEB_SOCKETS =
  'use `tls` at both ends, or `serveWebSockets` and its URL, where `secret` works'

/**
 * Throws `Unsupported` on Deno and Bun. Their TLS ignores `pskCallback`, so each handshake would fail as it does
 * with a wrong secret.
 */
export function checkPreSharedKeys(remedy: string, versions: Versions = process.versions): void {
  const runtime = otherRuntime(versions)
  if (runtime === undefined) return
  throw new Unsupported(
    `\`secret\` needs TLS with pre-shared keys, which ${runtime} lacks: ${remedy}. See docs/reference/runtimes.md`,
  )
}
