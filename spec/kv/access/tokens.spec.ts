import { once } from 'node:events'
import {
  closeSync,
  mkdtempSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { firstValueFrom } from 'rxjs'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { AccessFile } from '../../../kv/access/accessFile.ts'
import {
  formatEntry,
  parseAccessList,
  rightOfToken,
} from '../../../extensions/admin/access/accessList.ts'
import { FailedAttempts } from '../../../kv/access/failedAttempts.ts'
import { createGuard } from '../../../extensions/admin/access/guard.ts'
import { createIdentify } from '../../../kv/access/identify.ts'
import { revokeRequests } from '../../../kv/access/revocation.ts'
import type { Right } from '../../../extensions/admin/access/rights.ts'
import { authorization } from '../../../extensions/admin/access/credentials.ts'
import { credentialsOf } from '../../../kv/access/httpSecurity.ts'
import { serverPasses } from '../../../kv/access/serverPass.ts'
import { createToken } from '../../../extensions/admin/access/tokens.ts'
import { rxraft } from '../rxraft.ts'
import { aText, containing, leading, stopAll, type Running } from '../support.ts'

const directory = mkdtempSync(join(tmpdir(), 'rxraft-access-'))
afterAll(() => rmSync(directory, { recursive: true }))

describe('an access file', () => {
  it('an access file contains no token, and keeps the rights that were written', () => {
    const token = createToken()
    const right: Right = { role: 'write', prefix: 'größe #1/' }
    const line = formatEntry(token, right, 'for\nthe shop')
    expect(line).not.toContain(token.slice('rxraft_'.length))
    const { entries, faults } = parseAccessList(`# who\r\n\r\n${line}\r\n`)
    expect(entries).toEqual([{ ...right, hash: expect.any(Buffer) as unknown }])
    expect(faults).toEqual([])
  })

  it('an invalid line of an access file grants nothing, and the error names it', () => {
    const good = formatEntry('a', { role: 'read' })
    const { entries, faults } = parseAccessList(`rot sha256:00\n${good}\nwrite ${'0'.repeat(64)}`)
    expect(entries).toHaveLength(1)
    expect(faults).toEqual([containing('line 1'), containing('line 3')])
  })
})

describe('an access file that changes', () => {
  const saved = (name: string, token: string): string => {
    writeFileSync(join(directory, name), formatEntry(token, { role: 'read' }))
    return join(directory, name)
  }
  const knows = (file: AccessFile, token: string) => rightOfToken(file.list, token) !== undefined

  it('is read again if it was replaced before the server began to watch it', async () => {
    const file = new AccessFile(saved('early', 'a'))
    renameSync(saved('new', 'b'), join(directory, 'early'))
    await firstValueFrom(file.watch(5))
    expect([knows(file, 'a'), knows(file, 'b')]).toEqual([false, true])
  })

  it('is read again when its symbolic link is swapped, as in Kubernetes', async () => {
    const [link, next] = [join(directory, 'link'), join(directory, 'next link')]
    symlinkSync(saved('first', 'a'), link)
    symlinkSync(saved('second', 'b'), next)
    const file = new AccessFile(link)
    const read = firstValueFrom(file.watch(5))
    renameSync(next, link)
    await read
    expect([knows(file, 'a'), knows(file, 'b')]).toEqual([false, true])
  })

  it.runIf(process.platform === 'linux')('is reported if a mount keeps the old file', async () => {
    // An open descriptor keeps a replaced file, as the mount of a single file does.
    const kept = openSync(saved('mounted', 'a'), 'r')
    const file = new AccessFile(`/dev/fd/${kept}`)
    renameSync(saved('new', 'b'), join(directory, 'mounted'))
    const line = await firstValueFrom(file.watch(5)).finally(() => closeSync(kept))
    expect(line).toMatchObject({ code: 'access-file-invalid', message: containing('the folder') })
  })
})

it('an admin with a prefix counts as a writer, with a warning', () => {
  const list = parseAccessList(`\n${formatEntry('a', { role: 'admin', prefix: 'shop/' })}`)
  expect(rightOfToken(list, 'a')).toMatchObject({ role: 'write', prefix: 'shop/' })
  expect(list).toMatchObject({ faults: [], warnings: [containing('line 2 counts as "write"')] })
})

describe('rxraft token create', () => {
  it('refuses an empty prefix, as from a variable that is not set', async () => {
    const outcome = await rxraft('token', 'create', '--role=write', '--prefix', '')
    expect(outcome).toEqual({ code: 2, out: '', err: containing("'--prefix' is empty") })
  })

  it.each([
    ['UTF-8', (text: string) => Buffer.from(text)],
    ['UTF-8 with a byte order mark', (text: string) => Buffer.from(`\uFEFF${text}`)],
  ])('keeps %s and the line ends of the file', async (name, encode) => {
    const path = join(directory, name)
    writeFileSync(path, encode(`# ours\r\n${formatEntry('a', { role: 'read' })}`))
    const { out } = await rxraft('token', 'create', '--role=write', `--access-file=${path}`)
    const { list } = new AccessFile(path)
    const roles = ['a', out.trim()].map((token) => rightOfToken(list, token)?.role)
    expect(roles).toEqual(['read', 'write'])
    expect(readFileSync(path).subarray(-4).toString()).toMatch(/\r\n$/)
  })
})

it('a host must wait after 10 wrong tokens within a minute, and only for that minute', () => {
  let now = 0
  const attempts = new FailedAttempts(() => now)
  for (let i = 0; i < 9; i++) attempts.add('x')
  now = 59_000
  expect(attempts.waitOf('x')).toBe(0)
  attempts.add('x')
  expect([attempts.waitOf('x'), attempts.waitOf('y')]).toEqual([1_000, 0])
  now = 60_000
  expect(attempts.waitOf('x')).toBe(0)
  attempts.add('x')
  expect(attempts.waitOf('x')).toBe(0)
})

describe('a server with an access file', () => {
  const reader = createToken()
  const writer = createToken()
  const path = join(directory, 'access')
  const write = (...lines: string[]): void => writeFileSync(path, `${lines.join('\n')}\n`)
  const lineOfReader = formatEntry(reader, { role: 'read' })
  const lineOfWriter = formatEntry(writer, { role: 'write', prefix: 'shop/' })
  const passes = serverPasses('a secret of servers', 'rxraft')
  const told: string[] = []
  let running: Running

  beforeAll(async () => {
    write(lineOfReader, lineOfWriter)
    const file = new AccessFile(path)
    const report = (message: string): void => void told.push(message)
    const guard = createGuard(
      createIdentify({ cluster: 'rxraft', passes, report, list: () => file.list }),
    )
    running = await leading({ service: { guard } })
    running.life.add(revokeRequests(running.server, guard, file.changed$).subscribe())
    running.life.add(file.watch(20).subscribe(({ message }) => report(message)))
  })
  afterAll(stopAll)
  afterEach(() => void told.splice(0))

  const as = (token: string) => ({ authorization: `Bearer ${token}` })
  const statusOf = async (token: string, method: string, path: string): Promise<number> =>
    (await running.ask(path, { method, headers: as(token), body: method === 'PUT' ? 'x' : '' }))
      .status

  it('a server with an access file refuses clients without a token, and tells them what to send', async () => {
    const { status, headers, json } = await running.ask('/kv/x')
    expect([status, headers['www-authenticate']]).toEqual([401, 'Bearer'])
    expect(json).toEqual({ error: 'unauthorized', message: containing('RXRAFT_TOKEN') })
    expect((await running.put('x', '1')).status).toBe(401)
    expect((await running.ask('/healthz')).status).toBe(200)
  })

  it('each token allows what its line in the access file says', async () => {
    expect(await statusOf(reader, 'GET', '/kv')).toBe(200)
    expect(await statusOf(reader, 'PUT', '/kv/shop/1')).toBe(403)
    expect(await statusOf(writer, 'PUT', '/kv/shop/1')).toBe(200)
    expect(await statusOf(writer, 'PUT', '/kv/other')).toBe(403)
    expect(await statusOf(writer, 'POST', '/snapshot')).toBe(403)
    expect(await statusOf(passes.create(), 'POST', '/snapshot')).toBe(200)
    const named = { ...as(writer), host: 'kv.shop.example' }
    expect((await running.ask('/kv/shop/1', { headers: named })).status).toBe(200)
    const foreign = { ...as(writer), origin: 'https://evil.example' }
    expect((await running.ask('/kv/shop/1', { headers: foreign })).status).toBe(403)
    const { json } = await running.ask('/kv/other', { headers: as(writer) })
    expect(json['message']).toBe(
      'this requires "read" for keys that begin with "other", but you have "write" for keys that begin with "shop/"',
    )
  })

  it('GET /access tells clients what they may do', async () => {
    const rightsOf = async (token: string) =>
      (await running.ask('/access', { headers: as(token) })).json
    expect(await rightsOf(reader)).toEqual({ role: 'read', prefix: '' })
    expect(await rightsOf(writer)).toEqual({ role: 'write', prefix: 'shop/' })
    expect(await rightsOf(passes.create())).toEqual({ role: 'admin', prefix: '' })
  })

  it('the pass of another server is valid for 5 minutes, with the same secret and cluster name', () => {
    const at = (time: number, secret = 'a secret of servers', cluster = 'rxraft') =>
      serverPasses(secret, cluster, () => time)
    const pass = at(600_000).create()
    expect(at(899_000).isValid(pass)).toBe(true)
    expect(at(901_000).isValid(pass)).toBe(false)
    expect(at(600_000, 'another secret').isValid(pass)).toBe(false)
    expect(at(600_000, 'a secret of servers', 'other').isValid(pass)).toBe(false)
  })

  it('a server that rotates its secret is recognised by either of the two', async () => {
    const statusWith = async (secret: string[]) => {
      const http = { host: '127.0.0.1', port: 1 }
      const headers = authorization(credentialsOf({ cluster: 'rxraft', http, secret })())
      return (await running.ask('/access', { headers })).status
    }
    expect(await statusWith(['a secret of servers', 'the next'])).toBe(200)
    expect(await statusWith(['the last', 'a secret of servers'])).toBe(200)
    expect(await statusWith(['the last', 'the next'])).toBe(401)
    const rotating = serverPasses(['the last', 'a secret of servers'], 'rxraft')
    expect(rotating.isValid(passes.create())).toBe(true)
  })

  it('removing a line from the access file revokes the token and ends its watches', async () => {
    const watch = running.ask('/watch', { headers: as(reader) }).catch(() => 'cut off')
    await once(running.server, 'request')
    write(lineOfWriter)
    expect(await watch).toBe('cut off')
    expect(told).toEqual([containing('gives access to 1 token or certificate')])
    expect(await statusOf(reader, 'GET', '/kv')).toBe(401)
    expect(await statusOf(writer, 'GET', '/kv/shop/1')).toBe(200)
  })

  it('a host that guesses tokens must wait, while valid tokens still work', async () => {
    const statuses = []
    for (let i = 0; i < 12; i++) statuses.push(await statusOf(createToken(), 'GET', '/status'))
    expect(statuses.slice(-2)).toEqual([429, 429])
    expect(told).toEqual([containing('has sent too many wrong tokens')])
    expect(await statusOf(writer, 'GET', '/kv/shop/1')).toBe(200)
    const { json, headers } = await running.ask('/status', { headers: as(createToken()) })
    expect(json['error']).toBe('too-many-attempts')
    expect(headers['retry-after']).toEqual(aText)
  })
})

it('wrong tokens of one visitor behind a proxy make no other visitor wait', () => {
  const identify = createIdentify({ cluster: 'rxraft', trustProxy: ['10.0.0.1'], report: () => {} })
  const guess = (visitor: string) => () => {
    const headers = { authorization: 'Bearer wrong', 'x-forwarded-for': visitor }
    identify({ headers, socket: { remoteAddress: '10.0.0.1' } } as never)
  }
  for (let i = 0; i < 100; i++) expect(guess('192.0.2.1')).toThrow()
  expect(guess('192.0.2.1')).toThrow('status 429')
  expect(guess('192.0.2.2')).toThrow('status 401')
})
