import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterEach, describe, expect, it } from 'vitest'
import {
  alone,
  aNumber,
  ask,
  aText,
  containing,
  leading,
  led,
  start,
  stopAll,
  assentAtFirst,
  stuck,
} from '../support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

afterEach(stopAll)

describe('PUT, GET and DELETE of a key', () => {
  it('PUT, GET and DELETE write, read and remove a value, with its index as version', async () => {
    const { put, ask } = await leading()
    const first = await put('x', 'hello')
    expect(first).toMatchObject({ status: 200, json: { index: aNumber, term: 1 } })
    const version = first.json.index as number

    const read = await ask('/kv/x')
    expect(read).toMatchObject({ status: 200, text: 'hello', headers: { etag: `"${version}"` } })

    const second = await ask('/kv/x', { method: 'DELETE' })
    expect(second).toMatchObject({ status: 200, json: { index: version + 1, term: 1 } })
    expect(await ask('/kv/x')).toMatchObject({ status: 404, json: { error: 'not-found' } })
    expect(await ask('/kv/x', { method: 'DELETE' })).toMatchObject({
      status: 404,
      json: { error: 'not-found', message: aText },
    })
  })

  it('a value keeps every byte, and may be empty', async () => {
    const { url, ask: get } = await leading()
    const body = new Uint8Array(256).map((_, i) => i)
    await ask(url, '/kv/bytes', { method: 'PUT', body })
    const response = await fetch(`${url}/kv/bytes`)
    expect(new Uint8Array(await response.arrayBuffer())).toEqual(body)
    await ask(url, '/kv/nothing', { method: 'PUT' })
    expect(await get('/kv/nothing')).toMatchObject({ status: 200, text: '' })
  })

  it('PUT and DELETE accept conditions', async () => {
    const { put, ask } = await leading()
    const { json } = await put('x', '1', { 'if-none-match': '*' })
    const version = json.index as number
    expect(await put('x', '2', { 'if-none-match': '*' })).toMatchObject({
      status: 412,
      json: { error: 'condition-failed', version },
    })
    expect((await put('x', '2', { 'if-match': `"${version + 1}"` })).status).toBe(412)
    expect((await put('x', '2', { 'if-match': `"${version}"` })).status).toBe(200)
    expect((await put('x', '3', { 'if-match': '*' })).status).toBe(200)
    const headers = { 'if-match': `"${version}"` }
    expect((await ask('/kv/x', { method: 'DELETE', headers })).status).toBe(412)
    expect((await ask('/kv/x')).text).toBe('3')
  })

  it('a condition on the version of an absent key fails [F46]', async () => {
    const { put, ask } = await leading()
    for (const condition of ['"1"', '"0"', '*']) {
      expect(await put('x', '1', { 'if-match': condition })).toMatchObject({
        status: 412,
        json: { error: 'condition-failed', version: null },
      })
    }
    expect((await ask('/kv/x')).status).toBe(404)
  })

  it.each([
    [{ 'if-match': '1' }],
    [{ 'if-match': 'W/"1"' }],
    [{ 'if-match': '"x"' }],
    [{ 'if-match': '"9007199254740993"' }],
    [{ 'if-none-match': '"1"' }],
    [{ 'if-match': '"1"', 'if-none-match': '*' }],
  ])('the condition %j is refused', async (headers) => {
    const { put } = await leading()
    expect(await put('x', '1', headers)).toMatchObject({
      status: 400,
      json: { error: 'bad-condition', message: containing('If-') },
    })
  })
})

describe('a key', () => {
  it.each([
    ['__proto__', '__proto__'],
    ['constructor', 'constructor'],
    ['a/b//c', 'a/b//c'],
    ['a%2Fb%2f%2Fc', 'a/b//c'],
    ['..', '..'],
    ['a/../b', 'a/../b'],
    ['%2e', '.'],
    ['%00', '\0'],
    ['+', '+'],
    ['%3F', '?'],
    ['caf%C3%A9', 'café'],
    ['cafe%CC%81', 'cafe\u0301'],
    ['%F0%9F%98%80', '😀'],
  ])('the path %s names the key %j and no other [F48]', async (path, key) => {
    const { put, ask } = await leading()
    await put('other', 'other')
    await put(path, key)
    expect((await ask(`/kv/${path}`)).text).toBe(key)
    expect((await ask(`/kv/${encodeURIComponent(key)}`)).text).toBe(key)
    const { json } = await ask('/kv')
    expect((json.items as { key: string }[]).map((item) => item.key).sort()).toEqual(
      [key, 'other'].sort(),
    )
  })

  it.each(['__proto__', 'constructor', 'toString'])(
    'the key %s is absent at first [F48]',
    async (key) => {
      const { ask } = await leading()
      expect((await ask(`/kv/${key}`)).status).toBe(404)
    },
  )

  it.each(['%', '%zz', '%ff', '%ED%A0%80'])(
    'the key %s is refused because it is not percent-encoded UTF-8 [F48]',
    async (path) => {
      const { put, ask } = await leading()
      expect(await put(path, 'x')).toMatchObject({ status: 400, json: { error: 'bad-encoding' } })
      expect((await ask(`/kv?prefix=${path}`)).status).toBe(400)
    },
  )

  it('a key has 1 byte to 1 KiB [F47]', async () => {
    const { put, ask } = await leading()
    expect(await put('', 'x')).toMatchObject({ status: 400, json: { error: 'empty-key' } })
    expect((await put('%C3%A9'.repeat(512), 'x')).status).toBe(200)
    expect((await ask(`/kv/${'%C3%A9'.repeat(512)}`)).text).toBe('x')
    expect(await put('%C3%A9'.repeat(512) + 'x', 'x')).toMatchObject({
      status: 413,
      json: { error: 'key-too-large' },
    })
  })
})

describe('a value over the limit', () => {
  it('too large a value is refused, with or without a length, and the connection stays usable [F47]', async () => {
    const { url, put } = await leading({ service: { maxValueBytes: 1000 } })
    expect((await put('x', 'x'.repeat(1000))).status).toBe(200)
    expect(await put('x', 'x'.repeat(1001))).toMatchObject({
      status: 413,
      json: { error: 'value-too-large', message: containing('1000') },
    })
    const chunked = { 'transfer-encoding': 'chunked' }
    expect((await put('x', 'x'.repeat(200_000), chunked)).status).toBe(413)
    expect((await ask(url, '/kv/x')).text).toHaveLength(1000)
  })

  it('a value that is too large for the node is refused with 413', async () => {
    const { put } = await leading({ maxCommandBytes: 100 })
    expect(await put('x', 'x'.repeat(200))).toMatchObject({
      status: 413,
      json: { error: 'command-too-large', outcome: 'none' },
    })
  })
})

describe('a list', () => {
  it('a list contains keys, versions and values, ordered by bytes', async () => {
    const { put, url, ask: get } = await leading()
    const index = (await put('b', 'text ✓')).json.index as number
    await ask(url, '/kv/a', { method: 'PUT', body: new Uint8Array([0xff, 0]) })
    expect(await get('/kv')).toMatchObject({
      status: 200,
      json: {
        items: [
          { key: 'a', version: index + 1, value: '/wA=', encoding: 'base64' },
          { key: 'b', version: index, value: 'text ✓', encoding: 'utf8' },
        ],
        more: false,
        index: index + 1,
      },
    })
  })

  it('a list accepts a prefix, a limit and the key to continue after', async () => {
    const { put, ask } = await leading()
    for (const key of ['a%20b/1', 'a%20b/2', 'a%20b/3', 'c']) await put(key, key)
    const keys = async (query: string) => {
      const { json } = await ask(`/kv?prefix=a%20b/&${query}`)
      return [(json.items as { key: string }[]).map(({ key }) => key), json.more]
    }
    expect(await keys('limit=2')).toEqual([['a b/1', 'a b/2'], true])
    expect(await keys('limit=2&after=a%20b/2')).toEqual([['a b/3'], false])
    expect(await keys('consistency=stale')).toEqual([['a b/1', 'a b/2', 'a b/3'], false])
  })

  it('a list accepts a maximum age, or a write that it must include', async () => {
    const { ask, put } = await leading()
    const { index } = (await put('x', 'one')).json as { index: number }
    expect((await ask(`/kv/x?at-least=${index}`)).status).toBe(200)
    expect((await ask('/kv/x?within=1000')).status).toBe(200)
    expect((await ask(`/kv?at-least=${index}`)).json).toMatchObject({ items: [{ key: 'x' }] })
  })

  it.each([
    'limit=0',
    'limit=1001',
    'limit=x',
    'limit=',
    'limit=1e2',
    'consistency=none',
    'within=',
    'within=-1',
    'within=soon',
    'at-least=1.5',
    'at-least=',
    'within=5&at-least=5',
    'consistency=stale&within=5',
    'at-least=5&consistency=stale',
  ])('a list refuses %s', async (query) => {
    const { ask } = await leading()
    expect(await ask(`/kv?${query}`)).toMatchObject({
      status: 400,
      json: { error: 'bad-parameter', message: containing(query.split('=')[0]!) },
    })
  })
})

describe('unknown paths and methods', () => {
  it.each(['/kvx', '/status/', '/__proto__', '/constructor'])(
    'the unknown path %s is answered with 404',
    async (path) => {
      const { ask } = await leading()
      expect(await ask(path)).toMatchObject({
        status: 404,
        json: { error: 'unknown-path', message: containing(path) },
      })
    },
  )

  it.each([
    ['POST', '/kv/x', 'GET, HEAD, PUT, DELETE'],
    ['PATCH', '/kv/x', 'GET, HEAD, PUT, DELETE'],
    ['PUT', '/kv', 'GET, HEAD'],
    ['DELETE', '/watch', 'GET, HEAD'],
    ['POST', '/status', 'GET, HEAD'],
  ])(
    'the request %s %s is answered with 405 and the allowed methods',
    async (method, path, allow) => {
      const { ask } = await leading()
      expect(await ask(path, { method })).toMatchObject({
        status: 405,
        headers: { allow },
        json: { error: 'method-not-allowed', message: containing(method) },
      })
    },
  )
})

describe('a server that does not lead', () => {
  it('a follower redirects writes to the leader, with unchanged path and query', async () => {
    const { ask } = await start(led())
    const path = '/kv/a%2Fb/../c?d=%20'
    const reply = await eventually(async () => {
      const reply = await ask(path, { method: 'PUT', body: 'x' })
      return reply.status === 307 ? reply : undefined
    })
    expect(reply.headers.location).toBe(`http://127.0.0.1:8002${path}`)
    expect(reply.json).toMatchObject({ error: 'not-leader', leader: 'b' })
    expect((await ask('/kv/x', { method: 'DELETE' })).status).toBe(307)
  })

  it("a follower cannot redirect if it does not know the leader's address", async () => {
    const { ask, put } = await start({ ...led(), addresses: {} })
    await eventually(async () => (await ask('/status')).json.leader ?? undefined)
    expect(await put('x', 'x')).toMatchObject({ status: 503, json: { error: 'not-leader' } })
  })

  it('a server without a leader responds with 503 in bounded time, and says when to try again [F5]', async () => {
    const { put, ask } = await start({ ...alone(), queryTimeout: 100 })
    const unavailable = {
      status: 503,
      headers: { 'retry-after': '1' },
      json: { error: 'not-leader', message: aText },
    }
    expect(await put('x', 'x')).toMatchObject({ ...unavailable, json: { outcome: 'none' } })
    expect(await ask('/kv/x')).toMatchObject(unavailable)
    expect(await ask('/kv')).toMatchObject(unavailable)
    expect(await ask('/readyz')).toMatchObject({ status: 503, json: { error: 'no-leader' } })
    expect((await ask('/healthz')).status).toBe(200)
  })
})

describe('a leader without a quorum', () => {
  it('a write in the log of a leader without a quorum is answered with 504: its outcome is unknown [F42] [F5]', async () => {
    const { put, ask } = await start({ ...stuck(assentAtFirst), proposeTimeout: 200 })
    await eventually(async () => (await ask('/status')).json.role === 'leader' || undefined)
    expect(await put('x', 'x')).toMatchObject({
      status: 504,
      json: { outcome: 'unknown', error: 'timeout', message: aText },
    })
  })

  it('a leader without a quorum answers reads and later writes with 503 [F5]', async () => {
    const { put, ask } = await start({ ...stuck(), proposeTimeout: 100, queryTimeout: 100 })
    await eventually(async () => (await ask('/status')).json.role === 'leader' || undefined)
    expect(await put('x', 'x')).toMatchObject({ status: 503, json: { outcome: 'none' } })
    expect(await ask('/kv/x')).toMatchObject({ status: 503, headers: { 'retry-after': '1' } })
  })

  it('a leader refuses writes if too many are waiting', async () => {
    const more = { proposeTimeout: 200, maxUncommittedBytes: 1024 }
    const { put, ask } = await start({ ...stuck(assentAtFirst), ...more })
    await eventually(async () => (await ask('/status')).json.role === 'leader' || undefined)
    const replies = await Promise.all(['x', 'y', 'z'].map((key) => put(key, 'x'.repeat(900))))
    expect(replies.map(({ status }) => status)).toContain(503)
    expect(replies.find(({ status }) => status === 503)).toMatchObject({
      headers: { 'retry-after': '1' },
      json: { error: 'overloaded', outcome: 'none' },
    })
  })
})

describe('a client that disconnects', () => {
  it('a write takes effect even if its client disconnects [F51]', async () => {
    const { url, ask } = await leading()
    const { hostname, port } = new URL(url)
    const socket = connect(Number(port), hostname)
    socket.end('PUT /kv/x HTTP/1.1\r\nhost: a\r\ncontent-length: 1\r\n\r\nx', () =>
      socket.destroy(),
    )
    expect(await eventually(async () => (await ask('/kv/x')).text === 'x' || undefined)).toBe(true)
  })

  it('a client that disconnects in the middle of its value writes nothing [F51]', async () => {
    const { url, ask } = await leading()
    const { hostname, port } = new URL(url)
    const socket = connect(Number(port), hostname)
    const head = 'PUT /kv/x HTTP/1.1\r\nhost: a\r\ncontent-length: 10\r\n\r\n12345'
    await new Promise((resolve) => socket.write(head, resolve))
    socket.destroy()
    expect((await ask('/kv/x')).status).toBe(404)
  })
})

describe('data that is no HTTP request', () => {
  it.each([
    [400, 'nonsense\r\n\r\n'],
    [400, 'GET /kv/caf\u00e9 HTTP/1.1\r\nhost: a\r\n\r\n'],
    [431, `GET /kv/x HTTP/1.1\r\nhost: a\r\nlong: ${'x'.repeat(20_000)}\r\n\r\n`],
  ])('an invalid request is answered with %d and JSON', async (status, sent) => {
    const { url } = await leading()
    const socket = connect(Number(new URL(url).port), '127.0.0.1')
    socket.write(sent)
    const [head, body] = (await text(socket)).split('\r\n\r\n')
    expect(head).toContain(`HTTP/1.1 ${status} `)
    expect(JSON.parse(body!)).toEqual({ error: 'bad-request', message: aText })
  })
})
