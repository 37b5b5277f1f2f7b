import type { AccessFile } from './accessFile.ts'
import type { TlsFiles } from '../../extensions/admin/http/httpServer.ts'

/** Who may connect to a server, and how both sides authenticate. */
export interface SecurityOptions {
  /** Secret that all servers share, or two during a rotation. */
  readonly secret?: string | readonly string[]
  /** Reads the certificate for connections between servers. */
  readonly tls?: () => TlsFiles<string>
  /** Tokens and certificates that may use the HTTP port. */
  readonly accessFile?: AccessFile
  /**
   * Reads the certificate of the HTTP port, and the authority of its clients. Default: plain HTTP.
   */
  readonly httpTls?: () => TlsFiles
  /** Without an access file, whether every client certificate of that authority has all rights. */
  readonly isCertified?: boolean
  /** Whether it is intended that everybody may use the HTTP port. */
  readonly isOpen?: boolean
  /** Token that this server sends to other servers. */
  readonly token?: string
  /** Secret of clients that use `rxraft/kv`, at least 16 bytes. */
  readonly clientsSecret?: string
  /** Origins of web pages that may connect, besides this server's own. */
  readonly origins?: readonly string[]
  /** IP addresses and subnets of the proxies that terminate TLS for the HTTP port. */
  readonly trustProxy?: readonly string[]
  /** Host names of this server in lower case, besides those in the members' addresses. */
  readonly hosts?: readonly string[]
}
