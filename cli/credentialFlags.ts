import { Option } from 'commander'
import { messageOf } from 'rxraft'
import { parseWith } from './optionParsers.ts'
import type { Credentials } from '../extensions/admin/access/credentials.ts'
import { readText } from '../kv/access/files.ts'
import { checkPair, readCertificates, readKey } from '../kv/access/pem.ts'

/** Contents of the files that the command line names. */
interface CredentialFlags {
  readonly tokenFile?: string
  readonly tlsCa?: string
  readonly tlsCert?: string
  readonly tlsKey?: string
}

/**
 * Options of all commands that send requests. The token comes from a file, because other users can
 * see command lines.
 */
export const credentialOptions = (): Option[] => [
  new Option(
    '--token-file <file>',
    'file with a token for the servers; default: RXRAFT_TOKEN',
  ).argParser(parseWith(readToken)),
  new Option(
    '--tls-ca <file>',
    'authority that signed the certificates of https:// servers, as PEM; default: those that Node.js trusts',
  ).argParser(parseWith(readCertificates)),
  new Option('--tls-cert <file>', 'client certificate, instead of a token').argParser(
    parseWith(readCertificates),
  ),
  new Option('--tls-key <file>', "the certificate's key").argParser(parseWith(readKey)),
]

/** Checks the options, and calls `fail` with what is wrong. */
export function credentialsIn(
  flags: CredentialFlags,
  fail: (message: string) => never,
): Credentials {
  const { tokenFile, tlsCa: ca, tlsCert: cert, tlsKey: key } = flags
  if (cert !== undefined && key === undefined) fail("option '--tls-key' is missing")
  if (key !== undefined && cert === undefined) fail("option '--tls-cert' is missing")
  try {
    if (cert !== undefined && key !== undefined) checkPair(cert, key)
    return { token: tokenFile ?? tokenFromEnvironment(), ca, cert, key }
  } catch (error) {
    return fail(messageOf(error))
  }
}

/** Ignores an empty variable. */
export function tokenFromEnvironment(): string | undefined {
  const token = process.env['RXRAFT_TOKEN']?.trim() ?? ''
  return token === '' ? undefined : checkToken(token)
}

export const readToken = (path: string): string => checkToken(readText(path).trim())

/** Throws if the token cannot be a header. The error does not contain the token. */
function checkToken(token: string): string {
  if (/^[\x21-\x7e]+$/.test(token)) return token
  throw new Error(
    'the token (--token-file, RXRAFT_TOKEN) should be one word, as `rxraft token create` prints it',
  )
}
