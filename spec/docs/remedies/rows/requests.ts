import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { firstValueFrom } from 'rxjs'
import { connect } from 'rxraft/kv'
import { expect, onTestFinished, vi } from 'vitest'
import { WebSocket } from 'ws'
import { freePorts } from '../../../../tools/rig/ports.ts'
import { ask, type AskOptions } from '../../../kv/support.ts'
import { copy, type Remedy } from '../remedy.ts'
import { refusal, Stores, success, typed } from '../stores.ts'

type Request = readonly [path: string, options?: AskOptions]

const put = (path: string, headers = {}, body = 'kept'): Request => [
  path,
  { method: 'PUT', headers, body },
]

const post = (path: string, sent: unknown, type = 'application/json'): Request => [
  path,
  { method: 'POST', headers: { 'content-type': type }, body: JSON.stringify(sent) },
]

const PRIORITY = post('/members', { priorities: { a: 1 } })

/** The code, the words of its advice, the wrong request, and the request as those words correct it. */
const MISTAKES: readonly (readonly [string, string, Request, Request])[] = [
  ['bad-parameter', 'did you mean ttl?', put('/kv/y?tll=60'), put('/kv/y?ttl=60')],
  [
    'bad-condition',
    'it should be *',
    put('/kv/x', { 'if-match': 'any' }),
    put('/kv/x', { 'if-match': '*' }),
  ],
  ['bad-body', 'priorities', post('/members', { priority: { a: 1 } }), PRIORITY],
  ['bad-encoding', 'percent-encoded UTF-8', put('/kv/100%'), put('/kv/100%25')],
  [
    'bad-idempotency-key',
    'it should have 1 to',
    put('/kv/y', { 'idempotency-key': 'k'.repeat(2_000) }),
    put('/kv/y', { 'idempotency-key': 'k' }),
  ],
  [
    'idempotency-key-reused',
    'Use a new one',
    put('/kv/z', { 'idempotency-key': 'k' }),
    put('/kv/z', { 'idempotency-key': 'l' }),
  ],
  [
    'partial-value',
    'send the whole value',
    put('/kv/y', { 'content-range': 'bytes 0-3/8' }),
    put('/kv/y'),
  ],
  ['empty-key', 'the key is empty', put('/kv/'), put('/kv/y')],
  [
    'no-address',
    'its address must be given',
    post('/members', { learners: ['b'] }),
    post('/members?force=true', { learners: ['b'], addresses: { b: 'PLACE' } }),
  ],
  [
    'empty-id',
    'the server id is empty',
    ['/members/', { method: 'DELETE' }],
    ['/members/b', { method: 'DELETE' }],
  ],
  [
    'bad-request',
    'has headers that are too large',
    put('/kv/y', { big: 'x'.repeat(100_000) }),
    put('/kv/y'),
  ],
  ['method-not-allowed', '`Allow` lists the methods', post('/kv/y', 1), put('/kv/y')],
  [
    'not-json',
    'application/json',
    post('/members', { priorities: { a: 1 } }, 'text/plain'),
    PRIORITY,
  ],
  [
    'key-too-large',
    'at most 1024',
    put(`/kv/${'k'.repeat(1_025)}`),
    put(`/kv/${'k'.repeat(1_024)}`),
  ],
  ['body-too-large', 'at most', post('/members', { remove: ['b'.repeat(2 ** 20)] }), PRIORITY],
]

const bearer = (token: string) => ({ authorization: `Bearer ${token}` })

/** A server with an access file. `create` adds a token to it. */
async function guarded(flags = '') {
  const stores = await Stores.open()
  const file = join(stores.root, 'access.txt')
  const create = async (rights: string): Promise<string> =>
    copy(
      /^(rxraft_\S+|\S{30,})$/m,
      await typed(`token create --role ${rights} --access-file ${file}`),
    )
  const reader = await create('read')
  await stores.start('a', `${stores.members('a')} --access-file ${file} ${flags}`)
  return { stores, file, create, reader }
}

export const requests: Remedy[] = [
  {
    title: 'each wrong request succeeds as its message corrects it',
    advice: Object.fromEntries(MISTAKES.map(([code, words]) => [`http ${code}`, words])),
    async follow() {
      const stores = await Stores.of('a')
      const send = ([path, options = {}]: Request) => {
        const body = options.body?.toString().replace('PLACE', stores.address('b'))
        return stores.request('a', path, { ...options, ...(body && { body }) })
      }
      for (const [code, , wrong, right] of MISTAKES) {
        await refusal(code, send(wrong))
        await success(send(right))
      }
    },
  },
  {
    title: 'a value that is too large is written with a higher `--max-value`',
    advice: { 'http value-too-large': '`--max-value` sets that of values' },
    async follow() {
      const stores = await Stores.of('a', '--max-value 1000')
      const large = stores.put('a', '/kv/y', {}, 'x'.repeat(2_000))
      await refusal('value-too-large', large)
      await stores.start('a', `${stores.members('a')} --max-value 2000`)
      await success(large)
    },
  },
  {
    title: 'a watch whose changes are gone continues behind the index of a list',
    advice: { 'http compacted': 'List the keys, then watch from behind `index` of the list' },
    async follow() {
      const stores = await Stores.of('a', '--snapshot-tail 1')
      await typed(`snapshot ${stores.servers('a')}`)
      await stores.start('a')
      await stores.haveKey('a')
      await refusal('compacted', stores.request('a', '/watch?from=1', { method: 'GET' }))
      const { index } = (await stores.request('a', '/kv?prefix=')()).json
      await stores.write('a', 'later')
      const { body } = await fetch(`${stores.url('a')}/watch?from=${Number(index) + 1}`)
      let events = ''
      for await (const chunk of body!)
        if ((events += Buffer.from(chunk).toString()).includes('later')) break
      expect(events).not.toContain('probe')
    },
  },
  {
    title: 'a client writes with a token whose role allows it',
    advice: {
      'http unauthorized': 'send "Authorization: Bearer TOKEN"',
      'http forbidden': 'The role or the prefix of the token',
      'trouble clients get 401 or 403': 'Give the client a [token]',
    },
    async follow() {
      const { stores, create, reader } = await guarded()
      await refusal('unauthorized', stores.put('a'))
      await refusal('forbidden', stores.put('a', '/kv/x', bearer(reader)))
      await success(stores.put('a', '/kv/x', bearer(await create('write'))))
    },
  },
  {
    title: 'a host that has sent wrong tokens is heard again after `Retry-After`',
    advice: {
      'http too-many-attempts': 'Wait as long as `Retry-After` says',
      'notice wrong-tokens': 'too many wrong tokens',
    },
    async follow() {
      const { stores } = await guarded()
      const guess = stores.put('a', '/kv/x', bearer('wrong'))
      const { headers } = await refusal('too-many-attempts', guess)
      await stores.logs('a', 'wrong-tokens')
      const now = performance.now.bind(performance)
      const waited = 1_000 * Number(headers['retry-after'])
      const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + waited)
      const reply = await guess().finally(() => clock.mockRestore())
      expect(reply.json['error']).toBe('unauthorized')
    },
  },
  {
    title: 'an access file counts again when its wrong line is corrected',
    advice: { 'notice access-file-invalid': 'correct it' },
    async follow() {
      const { stores, file, reader } = await guarded()
      const status = stores.request('a', '/status', { headers: bearer(reader) })
      const right = readFileSync(file, 'utf8')
      writeFileSync(file, right.replace(/^read /m, 'raed '))
      await stores.logs('a', 'access-file-invalid')
      await refusal('unauthorized', status)
      writeFileSync(file, right)
      await success(status)
    },
  },
  {
    title: 'a client with a token is limited at `/clients` of the HTTP port',
    advice: { 'notice access-file-bypassed': 'give it a token, and let it connect to /clients' },
    async follow() {
      const { stores, create } = await guarded(`--clients 127.0.0.1:${(await freePorts(1))[0]}`)
      await stores.logs('a', 'access-file-bypassed')
      const token = await create('write --prefix shop/')
      await success(stores.put('a', '/kv/shop/1', bearer(token)))
      const client = connect({ servers: [`ws://${stores.http('a')}/clients`], token, WebSocket })
      onTestFinished(() => client.close())
      await firstValueFrom(client.put('shop/2', 'mine'))
      await expect(firstValueFrom(client.put('other', 'no'))).rejects.toMatchObject({
        code: 'rejected',
      })
    },
  },
  {
    title: 'a page of another site and another name of the server are allowed by their flags',
    advice: { 'http foreign-page': ['--http-host NAME', '--clients-origin ORIGIN'] },
    async follow() {
      const stores = await Stores.of('a')
      const fromPage = stores.put('a', '/kv/x', { origin: 'https://shop.example' })
      const byName = stores.put('a', '/kv/x', { host: 'kv.example', origin: 'http://kv.example' })
      for (const request of [fromPage, byName]) await refusal('foreign-page', request)
      const allowed = '--clients-origin https://shop.example --http-host kv.example'
      await stores.start('a', `${stores.members('a')} ${allowed}`)
      for (const request of [fromPage, byName]) await success(request)
    },
  },
  {
    title:
      'a server that refuses clients names the limit that it has, and takes them with a higher one',
    advice: {
      'http too-many-connections': 'use another server',
      'notice accept-failed': '25 file descriptors (--max-descriptors)',
      'trouble new clients get `too-many-connections`': 'Allow more file descriptors',
    },
    async follow() {
      const stores = await Stores.of('ab')
      await stores.start('a', `${stores.members('ab')} --max-descriptors 25`)
      await refusal('too-many-connections', stores.put('a'))
      await stores.logs('a', 'accept-failed')
      await success(stores.request('b', '/kv/x?consistency=stale'))
      await stores.start('a', `${stores.members('ab')} --max-descriptors 100000`)
      await stores.haveKey('a')
    },
  },
  {
    title: 'the leader at `Location` takes a write',
    advice: { 'http not-leader': 'Ask the leader, at `Location`' },
    async follow() {
      const stores = await Stores.of('a')
      await stores.join('b', 'a', '--learner --no-forward')
      const { headers } = await refusal('not-leader', stores.put('b'), 307)
      const { origin, pathname } = new URL(String(headers['location']))
      expect((await ask(origin, pathname, { method: 'PUT', body: 'new' })).status).toBe(200)
    },
  },
  {
    title: 'fixed members get a voter by `--join`, a transfer and a removal by a server that runs',
    advice: {
      'http fixed-members': 'add or remove members instead',
      'http change-refused': 'Somebody has to act first',
      'http transfer-failed': 'Somebody has to act first',
    },
    async follow() {
      const stores = await Stores.of('a')
      const [, resize] = post('/voters', { voters: 2 })
      const transfer = stores.request('a', ...post('/transfer', { to: 'b' }))
      const remove = stores.request('b', '/members/a', { method: 'DELETE' })
      await refusal('fixed-members', stores.request('a', '/voters', { ...resize, method: 'PUT' }))
      await refusal('change-refused', stores.request('a', '/members/a', { method: 'DELETE' }))
      await refusal('transfer-failed', stores.request('a', ...post('/transfer', {})))
      await stores.join('b', 'a')
      await success(transfer)
      await success(remove)
      await stores.haveKey('b')
    },
  },
  {
    title: 'a member gets a new address once it answers there',
    advice: { 'http wrong-place': 'start b there first' },
    async follow() {
      const stores = await Stores.of('a')
      await stores.join('b', 'a', '--learner')
      await stores.stop('b')
      const move = stores.request(
        'a',
        ...post('/members', { addresses: { b: stores.address('c') } }),
      )
      await refusal('wrong-place', move)
      await stores.start(
        'b',
        `--join ${stores.url('a')} --learner --listen ${stores.peer('c')} --http ${stores.http('c')}`,
      )
      await success(move)
      await stores.haveKey('c')
    },
  },
]
