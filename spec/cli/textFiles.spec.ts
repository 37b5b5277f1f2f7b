import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { gzipSync } from 'node:zlib'
import { messageOf } from 'rxraft'
import { describe, expect, it } from 'vitest'
import { migrationsIn } from '../../adapters/machine/sqlite/migrations/migrationFiles.ts'
import { hashMigration } from '../../adapters/machine/sqlite/migrations/migrations.ts'
import { decodeTextChunks } from '../../lib/support/strictText.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { authority } from '../adapters/transport/certificates.ts'
import { rxraft } from '../kv/rxraft.ts'

const temporary = temporaryDirectories()

function saved(content: string | Uint8Array, name = 'file'): string {
  const path = join(temporary(), name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
  return path
}

const OWN = 'id = "a"\ndata = "data"\nlisten = "127.0.0.1:7001"\nhttp = "127.0.0.1:8001"\n'
const TOML = `${OWN}member = ["a=127.0.0.1:7001,http://127.0.0.1:8001"]\n`
const { ca, issue } = authority()
const { cert, key } = issue(['raft://rxraft/a']) as Record<'cert' | 'key', string>

/** Reads a file as the product does, and resolves with the error. */
type Read = (path: string) => Promise<string>

const errorOf = async (...args: string[]) => (await rxraft(...args)).err

const serverFlag =
  (flag: string, others = (): string[] => []): Read =>
  (path) =>
    errorOf('config', 'check', saved(TOML), ...others(), flag, path)

const secret = () => ['--secret-file', saved('a secret of these specs')]
const tls = () => ['--tls-ca', saved(ca), '--tls-cert', saved(cert), '--tls-key', saved(key)]

const restore: Read = (path) =>
  errorOf('restore', path, '--migrations', '1', '--data', join(temporary(), 'data'), '--id', 'a')

const migrations: Read = (path) =>
  Promise.resolve(dirname(path).replace(/meta$/, '')).then(migrationsIn).then(String, messageOf)

const FILES: [kind: string, name: string, text: string, read: Read][] = [
  ['a configuration', 'a.toml', `${TOML}# café`, (path) => errorOf('config', 'check', path)],
  ['a secret', 'secret', 'a secret of this café', serverFlag('--secret-file')],
  [
    'a second secret',
    'secret',
    'a secret of this café',
    serverFlag('--second-secret-file', secret),
  ],
  ["the clients' secret", 'secret', 'a secret of this café', serverFlag('--clients-secret-file')],
  ['a token', 'token', 'a-token-of-this-café', serverFlag('--token-file')],
  ['an access file', 'access', 'read certificate:a prefix=café/', serverFlag('--access-file')],
  [
    'an access file that gets a token',
    'access',
    '# café',
    (path) => errorOf('token', 'create', '--role=read', '--access-file', path),
  ],
  ['an authority', 'ca.pem', `café\n${ca}`, serverFlag('--tls-ca', tls)],
  ['a certificate', 'cert.pem', `café\n${cert}`, serverFlag('--tls-cert', tls)],
  ['a private key', 'key.pem', `café\n${key}`, serverFlag('--tls-key', tls)],
  ['keys to import', 'a.jsonl', '{"key":"café","value":""}', (path) => errorOf('import', path)],
  ['a migration', '1_a.sql', "select 'café'", migrations],
  ['a journal of migrations', 'meta/_journal.json', '{"entries":[{"tag":"é"}]}', migrations],
  ['a dump', 'dump.sql', 'create table café (id)', restore],
  [
    'a compressed dump',
    'dump.sql.gz',
    'create table café (id)',
    (path) => (writeFileSync(path, gzipSync(readFileSync(path))), restore(path)),
  ],
]

const utf16 = (text: string) => Buffer.from(text, 'utf16le')
const ascii = (text: string) => text.replace('é', 'e')

describe.each<[string, (text: string) => Buffer]>([
  ['UTF-16, as PowerShell writes it', (text) => utf16(`\ufeff${text}\r\n`)],
  ['big-endian UTF-16', (text) => utf16(`\ufeff${text}`).swap16()],
  ['UTF-16 without a byte order mark', (text) => utf16(ascii(text))],
  ['UTF-32', (text) => Buffer.from(Uint32Array.from(ascii(text), (it) => it.charCodeAt(0)).buffer)],
  ['Windows-1252', (text) => Buffer.from(text, 'latin1')],
  ['random bytes', () => Buffer.alloc(32, 0x9f)],
])('in %s', (_, encode) => {
  it.each(FILES)('%s is refused with its name and the remedy', async (_, name, text, read) => {
    const path = saved(encode(text), name)
    expect(await read(path)).toContain(`${path} is not UTF-8 text: save it as UTF-8`)
  })
})

it('a migration in UTF-16 that is saved again as UTF-8 keeps the hash that 0.9 has stored', () => {
  const text = "-- für alle\r\ncreate table café (note default 'Grüße 😀');\r\n"
  for (const again of [text, `\ufeff${text}`, text.replaceAll('\r', '')]) {
    const [migration] = migrationsIn(dirname(saved(again, '1_a.sql')))
    expect(hashMigration(migration!)).toBe('020c6b9fc2ac')
  }
})

it('a character or a byte order mark can lie across two chunks, but cannot be cut off', async () => {
  const read = async (bytes: Buffer) => {
    const chunks = Readable.from([...bytes].map((byte) => Uint8Array.of(byte)))
    return (await Readable.from(decodeTextChunks(chunks, 'x')).toArray()).join('')
  }
  const bytes = Buffer.from('\ufeffa😀')
  expect(await read(bytes)).toBe('a😀')
  await expect(read(bytes.subarray(0, -1))).rejects.toThrow('x is not UTF-8 text')
})
