import { Option } from 'commander'
import { messageOf } from 'rxraft'
import { AccessFile } from '../../access/accessFile.ts'
import type { TlsFiles } from '../../../extensions/admin/http/httpServer.ts'
import { certificateFiles } from '../../access/certificateFiles.ts'
import { readToken, tokenFromEnvironment } from '../../../cli/credentialFlags.ts'
import { readText } from '../../access/files.ts'
import type { SecurityOptions } from '../../access/securityOptions.ts'
import type { MemberAddresses } from '../../../extensions/admin/addresses.ts'
import {
  repeatable,
  parseHost,
  parseOrigin,
  parseSubnet,
  parseWith,
} from '../../../cli/optionParsers.ts'

/** Flags that say who may connect to a server. */
export interface SecurityFlags {
  readonly accessFile?: AccessFile
  readonly tokenFile?: string
  readonly clientsSecretFile?: string
  readonly clientsOrigin?: readonly string[]
  readonly httpHost?: readonly string[]
  readonly trustProxy?: readonly string[]
  readonly httpTls?: true
  readonly httpCert?: string
  readonly httpKey?: string
  readonly httpCa?: string
  readonly httpOpen?: true
  readonly secretFile?: string
  readonly secondSecretFile?: string
  readonly tlsCa?: string
  readonly tlsCert?: string
  readonly tlsKey?: string
}

/** Ends the program with an error about the command line. */
export type Fail = (message: string) => never

type SecretReader = (option: string, path: string) => string

const SECRET_BYTES = 16

const TLS = ['tlsCa', 'tlsCert', 'tlsKey']

export function securityOptions(): Option[] {
  return [
    new Option(
      '--secret-file <file>',
      'file with a secret that all servers share; beyond one host, servers need this or certificates',
    ).conflicts(TLS),
    new Option(
      '--second-secret-file <file>',
      'file with another secret that servers may have, while you rotate that of --secret-file',
    ).conflicts(TLS),
    new Option('--tls-ca <file>', 'authority that signed the certificates of the servers, as PEM'),
    new Option('--tls-cert <file>', "this server's certificate, as PEM"),
    new Option('--tls-key <file>', "the certificate's key, as PEM"),
    new Option(
      '--clients-secret-file <file>',
      'file with a secret of 16 bytes or more for clients that use rxraft/kv',
    ),
    new Option(
      '--clients-origin <origin>',
      'web site whose pages may connect, such as https://shop.example; repeat it for each one; default: its own',
    ).argParser(repeatable(parseOrigin)),
    ...httpOptions(),
  ]
}

function httpOptions(): Option[] {
  return [
    new Option(
      '--access-file <file>',
      "file that says who may use the HTTP port, with lines of 'rxraft token create'; read again when it changes",
    ).argParser(parseWith((path) => new AccessFile(path))),
    new Option(
      '--token-file <file>',
      'file with a token for other servers, if they share neither a secret nor certificates; default: RXRAFT_TOKEN',
    ).argParser(parseWith(readToken)),
    new Option('--http-tls', 'use TLS on the HTTP port, with the certificate of --tls-cert'),
    new Option(
      '--http-cert <file>',
      'use TLS on the HTTP port, with this certificate, as PEM',
    ).conflicts('httpTls'),
    new Option('--http-key <file>', 'key of --http-cert, as PEM').conflicts('httpTls'),
    new Option(
      '--http-ca <file>',
      'authority that signed the certificates of HTTP clients, as PEM; default: --tls-ca',
    ),
    new Option(
      '--http-open',
      'let everybody who reaches the HTTP port do everything, also from other hosts',
    ),
    new Option(
      '--http-host <name>',
      "host name that browsers use for this server, such as kv.example.com, besides those in the members' addresses; repeat it for each one",
    ).argParser(repeatable(parseHost)),
    new Option(
      '--trust-proxy <subnet>',
      'IP address or subnet of a proxy on another host that terminates TLS for the HTTP port, such as 10.0.0.0/8; repeat it for each one',
    ).argParser(repeatable(parseSubnet)),
  ]
}

/** Whether the HTTP port uses TLS. */
export const hasHttpTls = ({ httpTls, httpCert }: SecurityFlags): boolean =>
  httpTls === true || httpCert !== undefined

/**
 * Requires `https://` in the address if the port uses TLS. Without TLS, `https://` is fine: a proxy
 * may add it.
 */
export function checkScheme(
  { http }: MemberAddresses,
  option: string,
  flags: SecurityFlags,
  fail: Fail,
): void {
  if (!hasHttpTls(flags) || http.startsWith('https:')) return
  fail(`option '${option}' has ${http} for this server, but its HTTP port uses TLS: write https://`)
}

export function toSecurityOptions(flags: SecurityFlags, fail: Fail): SecurityOptions {
  const { clientsSecretFile: file, clientsOrigin: origins, httpHost: hosts, accessFile } = flags
  const token = flags.tokenFile ?? orFail(fail, tokenFromEnvironment)
  const secretIn: SecretReader = (option, path) =>
    orFail(
      (message) => fail(`option '${option}' cannot be read: ${message}`),
      () => readText(path).trim(),
    )
  const { tls, ...secret } = peerSecurity(flags, secretIn, fail)
  const isOpen = flags.httpOpen === true
  const isCertified = flags.httpCa !== undefined
  if (isOpen && (accessFile !== undefined || isCertified)) {
    fail("option '--http-open' cannot be used with '--access-file' or '--http-ca'")
  }
  return {
    ...secret,
    ...(tls && { tls: certificateReader(tls, fail) }),
    ...httpSecurity(flags, fail),
    isOpen,
    isCertified,
    ...(accessFile !== undefined && { accessFile }),
    ...(token !== undefined && { token }),
    ...(origins !== undefined && { origins }),
    ...(flags.trustProxy && { trustProxy: flags.trustProxy }),
    ...(hosts !== undefined && { hosts }),
    ...(file !== undefined && { clientsSecret: secretIn('--clients-secret-file', file) }),
  }
}

/** How servers authenticate each other: with a secret, with certificates, or not at all. */
function peerSecurity(
  { secretFile, secondSecretFile, tlsCa: ca, tlsCert: cert, tlsKey: key }: SecurityFlags,
  secretIn: SecretReader,
  fail: Fail,
): Pick<SecurityOptions, 'secret'> & { readonly tls?: TlsFiles<string> } {
  if (secretFile !== undefined) {
    const secret = secretIn('--secret-file', secretFile)
    if (secondSecretFile === undefined) return { secret }
    const second = secretIn('--second-secret-file', secondSecretFile)
    // The library skips an empty secret in a list, and its error cannot name the flag.
    const short = [secret, second].findIndex((it) => Buffer.byteLength(it) < SECRET_BYTES)
    if (short < 0) return { secret: [secret, second] }
    const flag = short === 0 ? '--secret-file' : '--second-secret-file'
    return fail(`option '${flag}' is too short: expected at least ${SECRET_BYTES} random bytes`)
  }
  if (secondSecretFile !== undefined)
    return fail("option '--secret-file' is missing: '--second-secret-file' needs it")
  if (ca === undefined && cert === undefined && key === undefined) return {}
  if (ca === undefined) return fail("option '--tls-ca' is missing")
  if (cert === undefined) return fail("option '--tls-cert' is missing")
  if (key === undefined) return fail("option '--tls-key' is missing")
  return { tls: { ca, cert, key } }
}

function httpSecurity(flags: SecurityFlags, fail: Fail): Pick<SecurityOptions, 'httpTls'> {
  const { httpTls, tlsCa } = flags
  const cert = httpTls ? flags.tlsCert : flags.httpCert
  const key = httpTls ? flags.tlsKey : flags.httpKey
  // Other servers show certificates of the `--tls-ca` authority.
  const ca = flags.httpCa ?? tlsCa
  if (cert !== undefined && key !== undefined) {
    return { httpTls: certificateReader({ ca, cert, key }, fail) }
  }
  if (httpTls) return fail("option '--http-tls' needs '--tls-cert' and '--tls-key'")
  if (cert !== undefined) return fail("option '--http-key' is missing")
  if (key !== undefined) return fail("option '--http-cert' is missing")
  if (flags.httpCa !== undefined)
    return fail("option '--http-ca' needs '--http-tls' or '--http-cert'")
  return {}
}

function certificateReader<CA extends string | undefined>(
  paths: TlsFiles<CA>,
  fail: Fail,
): () => TlsFiles<CA> {
  const read = certificateFiles(paths)
  orFail(fail, read)
  return read
}

function orFail<T>(fail: Fail, read: () => T): T {
  try {
    return read()
  } catch (error) {
    return fail(messageOf(error))
  }
}
