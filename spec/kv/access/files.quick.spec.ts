import { createPrivateKey, X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { certificateFiles, keepLast } from '../../../kv/access/certificateFiles.ts'
import { readText } from '../../../kv/access/files.ts'
import { checkPair, readCertificates, readKey } from '../../../kv/access/pem.ts'
import { authority } from '../../adapters/transport/certificates.ts'

const directory = mkdtempSync(join(tmpdir(), 'rxraft-files-'))
afterAll(() => rmSync(directory, { recursive: true }))

const save = (bytes: string | Uint8Array, name = 'file'): string => {
  const path = join(directory, name)
  writeFileSync(path, bytes)
  return path
}

/** Encodings that Windows, editors and shells write. */
const saved: [string, (text: string) => Uint8Array][] = [
  ['UTF-8', (text) => Buffer.from(text)],
  ['UTF-8 with a byte order mark', (text) => Buffer.from(`\uFEFF${text}`)],
  ['Windows line ends', (text) => Buffer.from(text.replaceAll('\n', '\r\n'))],
]

const { ca, issue } = authority()
const { cert, key } = issue(['raft://rxraft/a']) as Record<'cert' | 'key', string>
const privateKey = createPrivateKey(key)

describe('text and certificate files', () => {
  it.each(saved)('readText() reads %s', (_, encode) => {
    expect(readText(save(encode('a secret'))).trim()).toBe('a secret')
    const both = readCertificates(save(encode(`Issuer: somebody\n${cert}${ca}`)))
    expect(both.match(/BEGIN/g)).toHaveLength(2)
    expect(new X509Certificate(both).raw).toEqual(new X509Certificate(cert).raw)
    checkPair(both, readKey(save(encode(key))))
  })

  it('readCertificates() and readKey() accept DER', () => {
    expect(readCertificates(save(new X509Certificate(ca).raw))).toContain('BEGIN CERTIFICATE')
    for (const type of ['pkcs8', 'sec1'] as const) {
      checkPair(cert, readKey(save(privateKey.export({ type, format: 'der' }))))
    }
  })
})

describe('a file that cannot be used', () => {
  const locked = privateKey.export({
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-128-cbc',
    passphrase: 'x',
  })

  it.each<[string, () => unknown, string]>([
    ['a key as certificate', () => readCertificates(save(key)), 'holds a key'],
    ['a certificate as key', () => readKey(save(cert)), 'holds a certificate'],
    ['nothing', () => readCertificates(save('')), 'expected a certificate'],
    [
      'half a certificate',
      () => readCertificates(save(cert.slice(0, 200))),
      'expected a certificate',
    ],
    ['a container of both', () => readCertificates(save(Buffer.from('300100', 'hex'))), 'pkcs12'],
    ['a passphrase', () => readKey(save(locked)), 'openssl pkey -in'],
    ['another key', () => checkPair(ca, key, 'x and y'), 'x and y do not belong together'],
  ])('the error for %s names the file and what it contains instead', (_, read, message) => {
    expect(read).toThrow(message)
  })
})

it('renewed certificates are read when their files change, and the old ones stay while the new ones are half written', () => {
  const paths = { ca: save(ca, 'ca'), cert: save(cert, 'cert'), key: save(key, 'key') }
  const read = certificateFiles(paths)
  const kept = keepLast(read)
  const first = read()
  expect(read()).toBe(first)
  const next = issue(['raft://rxraft/a']) as Record<'cert' | 'key', string>
  utimesSync(save(next.cert, 'cert'), 1, 1)
  expect(read).toThrow(`${paths.cert} and ${paths.key} do not belong together`)
  expect(kept()).toBe(first)
  utimesSync(save(next.key, 'key'), 1, 1)
  expect(kept()).toEqual({ ca: first.ca, cert: next.cert, key: next.key })
})
