import { rootCertificates } from 'node:tls'
import { ConfigError } from 'rxraft'
import { endings, renewals } from 'rxraft/transport/tcp'
import { EMPTY, map, merge, type Observable } from 'rxjs'
import { formatAddress } from '../../extensions/admin/addresses.ts'
import type { SecurityOptions } from './securityOptions.ts'
import { keepLast } from './certificateFiles.ts'
import type { TlsFiles } from '../../extensions/admin/http/httpServer.ts'
import type { Access, Ending } from '../../extensions/admin/monitoring/diagnosis.ts'
import type { Credentials } from '../../extensions/admin/access/credentials.ts'
import { ADMIN, type Identify } from '../../extensions/admin/access/guard.ts'
import { createIdentify } from './identify.ts'
import { serverPasses } from './serverPass.ts'
import { logLine, type LogLine } from '../../extensions/admin/monitoring/logLine.ts'

type HttpSecurityOptions = SecurityOptions & {
  readonly cluster: string
  readonly http: { readonly host: string; readonly port: number }
}

/**
 * Security of the HTTP port: who may use it, and how this server authenticates itself at other
 * servers.
 */
export interface HttpSecurity {
  readonly identify: Identify
  readonly credentials: () => Credentials
  /** What clients must show, for `/status`. */
  readonly access: Access
  /** Certificate of the port. `undefined` if it speaks plain HTTP. */
  readonly httpTls: (() => TlsFiles) | undefined
  /** Expiry dates of this server's certificates and their authorities. */
  readonly certificates: () => readonly Ending[]
  /** Emits when a client may have lost rights. */
  readonly changed$: Observable<unknown>
  /** Log lines for the operator, at the start and later. */
  readonly notices$: Observable<LogLine>
}

export function createHttpSecurity(
  options: HttpSecurityOptions,
  report: (line: LogLine) => void,
): HttpSecurity {
  const { cluster, secret, accessFile, isCertified } = options
  const passes = secret === undefined ? undefined : serverPasses(secret, cluster)
  const known = {
    cluster,
    passes,
    trustProxy: options.trustProxy,
    report: (message: string) => report(logLine('wrong-tokens', message)),
    ...(accessFile && { list: () => accessFile.list }),
  }
  const isProtected = accessFile !== undefined || isCertified === true
  const access = accessOf(options)
  const httpTls = options.httpTls && keepLast(options.httpTls)
  const tls = options.tls && keepLast(options.tls)
  return {
    access,
    httpTls,
    certificates: () => [...endingsOf('listen', tls?.()), ...endingsOf('http', httpTls?.())],
    identify: isProtected ? createIdentify(known) : () => ADMIN,
    credentials: credentialsOf(options),
    changed$: accessFile?.changed$ ?? EMPTY,
    notices$: merge(
      (accessFile?.warnings ?? []).map((warning) => logLine('access-file-invalid', warning)),
      accessFile?.watch() ?? EMPTY,
      // The transport already warns about the certificate that both ports share.
      httpTls === undefined || httpTls().cert === tls?.().cert
        ? EMPTY
        : renewalsOf(options.httpTls!),
    ),
  }
}

function endingsOf(port: Ending['port'], shown: TlsFiles | undefined): Ending[] {
  if (shown === undefined) return []
  const all = endings({ ...shown, ca: shown.ca ?? '' })
  return all.map(({ what, end }) => ({ port, what, ends: new Date(end).toISOString() }))
}

const renewalsOf = (read: () => TlsFiles): Observable<LogLine> =>
  renewals(() => ({ ...read(), ca: '' })).pipe(
    map((message) => logLine('certificate', `the HTTP port: ${message}`)),
  )

/**
 * Credentials for requests to other servers: a token or a proof of the shared secret, and the
 * certificate.
 */
export function credentialsOf(options: HttpSecurityOptions): () => Credentials {
  const { cluster, secret, token } = options
  const passes = secret === undefined ? undefined : serverPasses(secret, cluster)
  const tls = options.tls && keepLast(options.tls)
  const httpTls = options.httpTls && keepLast(options.httpTls)
  return () => {
    const [own, http] = [tls?.(), httpTls?.()]
    const authorities = [...new Set([own?.ca, http?.ca])].filter(
      (authority) => authority !== undefined,
    )
    // The other servers have certificates of the same authority as this one, which may be a public
    // one.
    const isPublic = http !== undefined && http.cert !== own?.cert
    if (isPublic && authorities.length > 0) authorities.push(...rootCertificates)
    return {
      token: token ?? passes?.create(),
      secondPass: token === undefined ? passes?.createSecond() : undefined,
      ...(authorities.length > 0 && { ca: authorities.join('\n') }),
      ...(own && { cert: own.cert, key: own.key }),
    }
  }
}

/** Throws `ConfigError` for a port that other hosts could use without a login, unless that is intended. */
function accessOf({ accessFile, isCertified, isOpen, http }: HttpSecurityOptions): Access {
  if (accessFile !== undefined) return { takes: 'token' }
  if (isCertified) return { takes: 'certificate' }
  const isMeant = isOpen === true || /^(127\.|::1$|localhost$)/i.test(http.host)
  if (isMeant) return { takes: 'nothing' }
  throw new ConfigError(
    'http',
    formatAddress(http),
    'a loopback address, or need a login, because everybody who reaches it could read, write and administrate everything. Add --access-file FILE, or --http-open if that is intended',
  )
}
