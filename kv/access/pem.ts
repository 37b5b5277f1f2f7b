import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { decodeText } from 'rxraft/internal'

/**
 * Reads certificates in PEM or DER, and returns PEM. Throws an `Error` that says what the file
 * contains instead.
 */
export function readCertificates(path: string): string {
  const bytes = readFileSync(path)
  if (isDer(bytes)) return certificateOf(bytes, path).toString()
  const text = decodeText(bytes, path)
  const found = text.match(CERTIFICATE) ?? []
  for (const pem of found) certificateOf(pem, path)
  if (found.length > 0) return `${found.join('\n')}\n`
  const instead = text.includes('PRIVATE KEY-----') ? 'a key' : 'no PEM'
  throw new Error(
    `${path} holds ${instead}: expected a certificate, which begins with -----BEGIN CERTIFICATE-----`,
  )
}

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----/g

/**
 * Reads a private key in PEM or DER, and returns PEM. Throws an `Error` that says what the file
 * contains instead.
 */
export function readKey(path: string): string {
  const bytes = readFileSync(path)
  const text = isDer(bytes) ? '' : decodeText(bytes, path)
  if (/BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: 4,ENCRYPTED/.test(text)) {
    throw new Error(
      `${path} has a passphrase, and a server cannot ask for it. ` +
        `Write a copy without one: openssl pkey -in ${path} -out NEW.pem`,
    )
  }
  const key = isDer(bytes) ? keyInDer(bytes) : keyOf(text)
  if (key !== undefined) return key.export({ type: 'pkcs8', format: 'pem' }).toString()
  const instead = text.includes('BEGIN CERTIFICATE') ? 'a certificate' : 'no key that can be read'
  throw new Error(
    `${path} holds ${instead}: expected a private key, which begins with -----BEGIN PRIVATE KEY-----`,
  )
}

/** DER begins with the tag of a sequence. */
const isDer = (bytes: Uint8Array): boolean => bytes[0] === 0x30

function certificateOf(bytes: Buffer | string, path: string): X509Certificate {
  try {
    return new X509Certificate(bytes)
  } catch {
    throw new Error(
      `${path} holds no certificate that can be read. ` +
        `If it is a .pfx or .p12 file: openssl pkcs12 -in ${path} -nodes -out NEW.pem`,
    )
  }
}

function keyOf(...[key]: Parameters<typeof createPrivateKey>): KeyObject | undefined {
  try {
    return createPrivateKey(key)
  } catch {
    return undefined
  }
}

const keyInDer = (key: Buffer): KeyObject | undefined =>
  keyOf({ key, format: 'der', type: 'pkcs8' }) ??
  keyOf({ key, format: 'der', type: 'sec1' }) ??
  keyOf({ key, format: 'der', type: 'pkcs1' })

/**
 * Throws an `Error` if the key does not belong to the first certificate. `names` are the files for
 * the message.
 */
export function checkPair(cert: string, key: string, names = '--tls-cert and --tls-key'): void {
  if (new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) return
  throw new Error(
    `${names} do not belong together: expected the key with which the certificate was made`,
  )
}
