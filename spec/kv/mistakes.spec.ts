import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { dirname, join } from 'node:path'
import { messageOf, raft, type Notice, type Storage } from 'rxraft'
import { connect } from 'rxraft/kv'
import { memory } from 'rxraft/storage/memory'
import { tcp } from 'rxraft/transport/tcp'
import {
  filter,
  firstValueFrom,
  lastValueFrom,
  merge,
  Subject,
  timer,
  type ObservedValueOf,
  type Subscription,
} from 'rxjs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { AccessFile } from '../../kv/access/accessFile.ts'
import { parseAddress, parseMember } from '../../extensions/admin/addresses.ts'
import { HttpError } from '../../extensions/admin/httpClient/httpRequest.ts'
import { reportError } from '../../cli/reportError.ts'
import { processIo } from '../../cli/io.ts'
import { wasMember } from '../../kv/serve/membership/membershipMarker.ts'
import { serve } from '../../kv/serve.ts'
import type { ServeOptions } from '../../kv/serveOptions.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { authority } from '../adapters/transport/certificates.ts'
import { rxraft } from './rxraft.ts'
import { ask, listen, start, stopAll, type AskOptions } from './support.ts'
import { eventually } from '../../tools/rig/eventually.ts'

/** Mistakes that users make, and the part of the error that says what to do. */
type Mistakes<T> = readonly (readonly [mistake: string, what: T, advice: string])[]

const temporary = temporaryDirectories()

afterAll(stopAll)

/** Writes a temporary file. */
function written(content: string | Uint8Array): string {
  const path = temporary()
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
  return path
}

/** Resolves with the message of the error. */
const failure = async (attempt: () => unknown): Promise<string> => {
  try {
    await attempt()
  } catch (error) {
    return messageOf(error)
  }
  throw new Error('it did not fail')
}

describe('mistakes on the command line', () => {
  const member = '--member=a=127.0.0.1:7001,http://127.0.0.1:8001'
  const here = ['--listen=127.0.0.1:7001', '--http=127.0.0.1:8001']
  const server = ['serve', '--id=a', `--data=${temporary()}`, ...here]
  const { ca, cert, key } = authority().issue(['raft://rxraft/b'])
  const tls = [
    `--tls-ca=${written(ca)}`,
    `--tls-cert=${written(cert)}`,
    `--tls-key=${written(key)}`,
  ]

  const mistakes: Mistakes<readonly string[]> = [
    ['no cluster', server, "'--member' is missing, or '--join' for an existing cluster"],
    ['another id', [...server, member, '--id=z'], `'--id' is "z", which no '--member' names`],
    ['no host', [...server, member, '--http=:8001'], '0.0.0.0:8001 for all networks'],
    ['no port', [...server, member, '--http=db'], 'HOST:PORT, such as db:7001'],
    ['a bare IPv6 host', [...server, member, '--http=::1:8001'], 'in brackets, such as [::1]'],
    ['half a member', [...server, '--member=a=db:7001'], 'should be HOST:PORT,http://HOST:PORT'],
    ['a misspelt option', [...server, member, '--hartbeat=9'], 'Did you mean --heartbeat?'],
    ['a misspelt command', ['gte', 'x'], 'Did you mean get?'],
    ['a heartbeat too slow', [...server, member, '--heartbeat=100'], 'twice the heartbeat (100)'],
    ['a file that is not there', [...server, member, '--secret-file=/no'], "open '/no'"],
    [
      'a short secret',
      [...server, member, `--secret-file=${written('abc')}`],
      'at least 16 random bytes',
    ],
    [
      'an open port for peers',
      [...server, member, '--listen=0.0.0.0:7001'],
      'unless --secret-file or --tls-ca protects the connections',
    ],
    [
      'the certificate of another server',
      [...server, member, ...tls],
      'URI raft://rxraft/a among its subject alternative names',
    ],
    [
      'the key of another certificate',
      [...server, member, ...tls.slice(0, 2), `--tls-key=${written(authority().issue(['x']).key)}`],
      'expected the key with which the certificate was made',
    ],
    [
      'a key as certificate',
      [...server, member, tls[0]!, `--tls-cert=${written(key)}`, tls[2]!],
      'holds a key: expected a certificate',
    ],
    ['a token from nowhere', ['get', 'x', '--token-file=/no/token'], "open '/no/token'"],
    ['a line break in a value', ['put', 'x', 'y', '--ttl=2\nok'], String.raw`'2\nok' is invalid`],
    ['a line break in a command', ['a\nok'], String.raw`unknown command 'a\nok'`],
    ['a line break in a path', ['inspect', '/no\nok'], String.raw`there is no /no\nok`],
    ['a time with a unit', ['put', 'x', 'y', '--ttl=2h'], 'a whole number, at least 1'],
    ['a directory that is not there', ['inspect', '/no/log'], 'there is no /no/log'],
  ]

  it.each(mistakes)('the error for %s says what to do', async (_, args, advice) => {
    const { code, err } = await rxraft(...args)
    expect(err).toContain(advice)
    expect(code).not.toBe(0)
  })
})

/** Options of a cluster of one, with free ports. */
async function alone(id = 'a', more: Partial<ServeOptions> = {}): Promise<ServeOptions> {
  const [peer, http] = await freePorts(2)
  const member = parseMember(`${id}=127.0.0.1:${peer},http://127.0.0.1:${http}`)
  return {
    id,
    cluster: 'rxraft',
    data: temporary(),
    members: [member],
    maxValueBytes: 1_024,
    listen: member.peer,
    http: parseAddress(`127.0.0.1:${http}`),
    ...more,
  }
}

describe('mistakes beside a running server', () => {
  let options: ServeOptions
  let running: Subscription
  let url: string
  const web = createServer((_, response) => response.end('<html>'))
  let elsewhere: string
  let nowhere: string

  beforeAll(async () => {
    options = await alone()
    running = serve(options).subscribe()
    url = `http://127.0.0.1:${options.http.port}`
    elsewhere = await listen(web)
    nowhere = `127.0.0.1:${(await freePorts(1))[0]}`
    await eventually(
      async () => (await ask(url, '/readyz').catch(() => undefined))?.status === 200 || undefined,
    )
  })
  afterAll(() => {
    running.unsubscribe()
    web.close()
  })

  const joining = async (id: string, more: object = {}): Promise<ServeOptions> => {
    const { members, ...rest } = await alone(id)
    const { peer, http } = members[0]!
    const how = {
      id,
      cluster: 'rxraft',
      contacts: [url],
      as: 'voters' as const,
      peer,
      http,
      ...more,
    }
    return { ...rest, cluster: how.cluster, members: [], joinOptions: how }
  }

  const servers: Mistakes<() => Promise<ServeOptions>> = [
    ['a directory in use', () => alone('a', { data: options.data }), 'in use by another'],
    [
      'a file as directory',
      () => alone('a', { data: written('x') }),
      'is a file: name a directory',
    ],
    ['a port in use', () => alone('a', { listen: options.listen }), 'another port (--listen)'],
    ['its HTTP port in use', () => alone('a', { http: options.http }), 'another port (--http)'],
    ['an empty disk', () => alone('a', { isExisting: true }), 'join under another id'],
    ['another cluster', () => joining('d', { cluster: 'shop' }), "correct '--join' or '--cluster'"],
    ['an id that is taken', () => joining('a'), 'join under another id'],
    ['another web server', () => joining('d', { contacts: [elsewhere] }), '--http address'],
  ]

  it.each(servers)('a server that is started with %s says what to do', async (_, start, advice) => {
    const started = await start()
    expect(await failure(() => lastValueFrom(serve(started)))).toContain(advice)
  })

  it.runIf(process.platform === 'linux')(
    'a server fails if its directory cannot be created',
    async () => {
      const started = await alone('a', { data: '/proc/rxraft/a' })
      expect(await failure(() => lastValueFrom(serve(started)))).toMatch(
        /^--data \/proc\/rxraft\/a .* another directory$/,
      )
    },
  )

  const commands: Mistakes<() => readonly string[]> = [
    ['nobody there', () => ['get', 'x', '--servers', nowhere], "name others with '--servers'"],
    ['the port for peers', () => ['get', 'x', '--servers', options.listen!], 'an --http address'],
    ['TLS', () => ['get', 'x', '--servers', url.replace('http', 'https')], 'use http://'],
    ['another web server', () => ['put', 'x', 'y', '--servers', elsewhere], '--http address'],
    ['too large a value', () => ['put', 'x', 'y'.repeat(2_000)], 'at most 1024 bytes'],
    ['an unknown server', () => ['members', 'remove', 'z'], 'z is not a member'],
    [
      'a member at a wrong place',
      () => ['members', 'add', 'a', '127.0.0.1:PORT,http://127.0.0.1:PORT'],
      'Correct the address, or start a there first',
    ],
    ['the wrong directory', () => ['inspect', dirname(options.data)], 'log may hold one'],
  ]

  it.each(commands)('a command with %s says what to do', async (_, command, advice) => {
    const port = new URL(elsewhere).port
    const args = command().map((text) => text.replaceAll('PORT', port))
    const isAsking = args[0] !== 'inspect' && !args.includes('--servers')
    const { code, out, err } = await rxraft(...args, ...(isAsking ? ['--servers', url] : []))
    expect(out + err).toContain(advice)
    expect(code).toBe(1)
  })

  const requests: Mistakes<readonly [path: string, options: AskOptions]> = [
    ['a misspelt parameter', ['/kv/x?TTL=2', { method: 'PUT' }], 'did you mean ttl?'],
    [
      'a version without quotes',
      ['/kv/x', { method: 'PUT', headers: { 'if-match': '7' } }],
      'a version in quotes',
    ],
    ['another method', ['/kv/x', { method: 'POST' }], 'GET, HEAD, PUT, DELETE'],
  ]

  it.each(requests)(
    'the response to a request with %s says what to do',
    async (_, [path, how], advice) => {
      const { status, json } = await ask(url, path, how)
      expect(json['message']).toContain(advice)
      expect(status).toBeGreaterThanOrEqual(400)
    },
  )
})

describe('mistakes with tokens', () => {
  const accessFile = written('')
  let running: Subscription
  let url: string
  let forReading: string

  beforeAll(async () => {
    const how = ['--role', 'read', '--access-file', accessFile]
    forReading = written((await rxraft('token', 'create', ...how)).out)
    const options = await alone('a', { accessFile: new AccessFile(accessFile) })
    running = serve(options).subscribe()
    url = `http://127.0.0.1:${options.http.port}`
    await eventually(
      async () => (await ask(url, '/readyz').catch(() => undefined))?.status === 200 || undefined,
    )
  })
  afterAll(() => running.unsubscribe())

  it.each([
    ['no token', () => [], 'use --token-file or RXRAFT_TOKEN'],
    ['an unknown token', () => ['--token-file', written('rxraft_x')], 'unknown or revoked token'],
    [
      'a token for another role',
      () => ['--token-file', forReading],
      'this requires "write" for keys',
    ],
  ])('a command with %s is refused with what to do', async (_, flags, advice) => {
    const { code, err } = await rxraft('put', 'x', 'y', '--servers', url, ...flags())
    expect(err).toContain(advice)
    expect(code).toBe(1)
  })
})

describe('disk errors', () => {
  it('the error for a full disk says what to do', async () => {
    const room$ = new Subject<ObservedValueOf<ReturnType<Storage>>>()
    const storage: Storage = (request$) => merge(request$.pipe(memory()), room$)
    const { url } = await start({ storage })
    await eventually(async () => (await ask(url, '/readyz')).status === 200 || undefined)
    room$.next({ type: 'space', isShort: true })
    const { json } = await ask(url, '/kv/x', { method: 'PUT' })
    expect(json['message']).toContain(
      'the disk is full, and nothing was written to it: free some space',
    )
  })

  it('the error for a log that was changed says what to do', async () => {
    const options = await alone()
    const stop$ = timer(0, 5).pipe(filter(() => wasMember(options.data)))
    await lastValueFrom(serve({ ...options, stop$ }))
    const log = join(options.data, '00000001.log')
    const bytes = readFileSync(log)
    bytes[40]! ^= 1
    writeFileSync(log, bytes)
    const advice = 'Nothing was changed'
    expect(await failure(() => lastValueFrom(serve(options)))).toContain(advice)
  })
})

it.each(['no-leader', 'not-leader'])(
  'a command that fails with %s names the next command',
  (code) => {
    const body = Buffer.from(`{"error":"${code}","message":"no leader is known"}`)
    let told = ''
    const io = { ...processIo, err: (text: string) => void (told += text) }
    reportError(new HttpError({ server: '', status: 503, headers: {}, body }), io)
    expect(told).toBe('rxraft: no leader is known\nRun `rxraft status` to see why\n')
  },
)

/** Starts a cluster of two servers with different options. */
async function pair(first: object, second: object): Promise<readonly ServeOptions[]> {
  const [a, b] = [await alone('a', first), await alone('b', second)]
  const members = [...a.members, ...b.members]
  return [a, b].map((options) => ({ ...options, members }))
}

describe('notices of a running server', () => {
  const secret = (letter: string) => ({ secret: letter.repeat(32) })
  const { issue } = authority()
  const valid = issue(['raft://rxraft/a'])
  const expired = issue(['raft://rxraft/b'], { from: -9, to: -1 })

  const mistakes: Mistakes<() => Promise<readonly ServeOptions[]>> = [
    [
      'that the others are down',
      async () => (await pair({}, {})).slice(0, 1),
      'no leader: reaches 1 of 2 voters, missing b',
    ],
    ['that another has another secret', () => pair(secret('x'), secret('y')), 'secret'],
    ['that another has another cluster', () => pair({}, { cluster: 'shop' }), 'cluster "shop"'],
    [
      'that a certificate has expired',
      () => pair({ tls: () => valid }, { tls: () => expired }),
      'CERT_HAS_EXPIRED: renew it',
    ],
  ]

  it.concurrent.each(mistakes)('a running server reports %s', async (_, servers, advice) => {
    const lines$ = merge(...(await servers()).map(serve))
    await firstValueFrom(lines$.pipe(filter(({ message }) => message.includes(advice))))
  })
})

describe('mistakes in a program', () => {
  const machine = { initial: 0, apply: (n: number, by: number) => [n + by, n + by] as const }
  /** Starts a stopped node again. The error is in its log. */
  const startedAgain = () =>
    new Promise((_, reject) => {
      const log = ({ message }: Notice) => reject(new Error(message))
      const node = raft({ id: 'a', machine, log, storage: memory() })
      node.connect().unsubscribe()
      node.connect()
    })
  const peers = { b: '127.0.0.1:7002' }

  const mistakes: Mistakes<() => unknown> = [
    [
      'connect() is forgotten',
      () => raft({ id: 'a', machine, storage: memory() }).apply(1),
      'connect()',
    ],
    ['a stopped node is started', startedAgain, 'create another one with raft()'],
    [
      'an id is no member',
      () => raft({ id: 'z', machine, members: ['a', 'b', 'c'], storage: memory() }),
      'with this node\'s id "z" among them',
    ],
    [
      'a member is named twice',
      () => raft({ id: 'a', machine, members: ['a', 'a'], storage: memory() }),
      'members',
    ],
    [
      'a port is open to all',
      () => tcp({ id: 'a', cluster: 'x', listen: '0.0.0.0:1', peers }),
      'unless `secret` or `tls` protects',
    ],
    ['a client is given a URL', () => connect({ servers: ['http://db:8001'] }), 'HOST:PORT'],
  ]

  it.each(mistakes)('the error says what to do if %s', async (_, attempt, advice) => {
    expect(await failure(attempt)).toContain(advice)
  })
})
