import {
  createServer,
  type Server,
  type IncomingHttpHeaders,
  type RequestListener,
} from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { authority } from '../adapters/transport/certificates.ts'
import { cluster } from './cluster.ts'
import { aNumber, led, listen, start, stopAll, type Running } from './support.ts'
import { eventually } from '../../tools/rig/eventually.ts'

afterEach(stopAll)

describe('a server that does not lead', () => {
  it('a follower forwards requests to the leader, so clients need only one address', async () => {
    const { follower, leader } = await cluster('abc', '', { isForwarding: true })
    const { ask, put } = await follower()
    expect(await put('x', 'one')).toMatchObject({ status: 200, json: { index: aNumber } })
    expect((await put('x', 'two', { 'if-none-match': '*' })).status).toBe(412)
    expect(await put('lock?ttl=30', 'me')).toMatchObject({ status: 200, headers: { ttl: '30' } })
    expect((await ask('/kv/x', { method: 'DELETE' })).status).toBe(200)
    expect((await (await leader()).ask('/kv/x')).status).toBe(404)

    const change = { method: 'POST', body: '{"priorities":{"a":1}}' }
    expect(await ask('/members', change)).toMatchObject({ status: 200, json: { index: aNumber } })
    const events = await ask('/members', { ...change, headers: { accept: 'text/event-stream' } })
    expect(events.text).toContain('event: done')
  })

  it('a follower finds the next leader when the last one stops', async () => {
    const { follower, leader } = await cluster('abc', '', { isForwarding: true })
    const { put } = await follower()
    ;(await leader()).stop()
    expect((await put('x', 'one')).status).toBe(200)
  })

  it('a starting server waits for the first leader', async () => {
    const { server } = await cluster('abc', '', { isForwarding: true })
    expect((await server('a').put('x', 'one')).status).toBe(200)
  })

  it('a leader that is being removed forwards requests to the next leader', async () => {
    const { leader } = await cluster('abc', '', { isForwarding: true })
    const { ask, node } = await leader()
    const reply = await ask(`/members/${node.id}`, { method: 'DELETE' })
    expect(reply).toMatchObject({ status: 200, json: { index: aNumber } })
  })

  it('a follower redirects clients if forwarding is off', async () => {
    const { follower } = await cluster('abc')
    expect((await (await follower()).put('x', 'one')).status).toBe(307)
  })
})

describe('a leader behind a follower', () => {
  it('the leader gets only the headers of a forwarded request that it needs', async () => {
    const heard: (string | IncomingHttpHeaders | undefined)[] = []
    const { ask } = await ledBy((request, response) => {
      heard.push(`${request.method} ${request.url}`, request.headers)
      response.writeHead(201, { etag: '"7"' })
      request.pipe(response)
    })
    const condition = { authorization: 'Bearer x', 'if-match': '"6"', 'idempotency-key': 'k' }
    const page = { origin: 'http://a.example', 'sec-fetch-site': 'same-origin' }
    const headers = { ...condition, ...page, cookie: 'secret' }
    const reply = await ask('/kv/a%2Fb/../c?ttl=5', { method: 'PUT', body: 'one', headers })
    expect(reply).toMatchObject({ status: 201, text: 'one', headers: { etag: '"7"' } })
    expect(heard).toMatchObject(['PUT /kv/a%2Fb/../c?ttl=5', condition])
    expect(Object.keys(heard[1] as object)).not.toContain('cookie')
    expect(Object.keys(heard[1] as object)).not.toContain('origin')
  })

  it('requests are forwarded over TLS if the leader uses it, and only if the authority signed its certificate', async () => {
    const [own, other] = [authority(), authority()]
    const leader: RequestListener = (_request, response) => response.end('secure')
    const { cert, key } = own.issue(['raft://rxraft/b']) as { cert: string; key: string }
    const secure = () => createSecureServer({ cert, key })
    expect(
      (await (await ledBy(leader, { server: secure(), ca: own.ca })).put('x', 'one')).text,
    ).toBe('secure')
    expect(
      (await (await ledBy(leader, { server: secure(), ca: other.ca })).put('x', 'one')).status,
    ).toBe(307)
  })

  it('a witness forwards reads to the leader', async () => {
    const leader: RequestListener = ({ url }, response) => response.end(url)
    const { ask } = await ledBy(leader, { witnesses: ['a'] })
    expect((await ask('/kv/x?consistency=stale')).text).toBe('/kv/x?consistency=stale')
  })

  it('a follower redirects clients if it runs out of file descriptors', async () => {
    let left = Infinity
    const mayConnect = () => left-- > 0
    const { put } = await ledBy((_request, response) => response.end(), { service: { mayConnect } })
    left = 1
    expect((await put('x', 'one')).status).toBe(307)
  })

  it('a forwarded write has an unknown outcome if the leader does not respond', async () => {
    const { put } = await ledBy((request) => request.socket.destroy())
    const unknown = { status: 504, json: { error: 'unanswered', outcome: 'unknown' } }
    expect(await put('x', 'one')).toMatchObject(unknown)
    const named = { json: { repeatable: true } }
    expect(await put('x', 'one', { 'idempotency-key': 'k' })).toMatchObject(named)
  })

  it('a follower asks once if the leader redirects to another one, and then redirects the client', async () => {
    let asked = 0
    const { put, url } = await ledBy((_request, response) => {
      asked++
      response.writeHead(307, { location: `${url}/kv/x` }).end()
    })
    expect((await put('x', 'one')).status).toBe(307)
    expect(asked).toBe(1)
    // A forwarded request is not forwarded again.
    expect((await put('x', 'one', { via: '1.1 rxraft' })).status).toBe(307)
    expect(asked).toBe(1)
  })
})

type LedOptions = Parameters<typeof start>[0] & { readonly server?: Server }

/** Starts a server that follows a leader of which only the HTTP port exists. */
async function ledBy(
  leader: RequestListener,
  { server = createServer(), ca = '', ...more }: LedOptions = {},
): Promise<Running> {
  const url = await listen(server.on('request', leader))
  onTestFinished(() => void server.close())
  const addresses = { b: `127.0.0.1:7002 ${ca === '' ? url : url.replace('http', 'https')}` }
  const running = await start({ ...led(), addresses, isForwarding: true, ca, ...more })
  await eventually(async () => (await running.ask('/status')).json.leader ?? undefined)
  return running
}
