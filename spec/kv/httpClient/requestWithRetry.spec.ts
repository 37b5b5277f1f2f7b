import { createServer, type RequestListener, type Server } from 'node:http'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { requestWithRetry } from '../../../extensions/admin/httpClient/requestWithRetry.ts'
import { containing, listen } from '../support.ts'
import { freePort } from '../../../tools/rig/ports.ts'

const servers: Server[] = []

afterEach(() => {
  vi.restoreAllMocks()
  for (const server of servers.splice(0)) {
    server.close()
    server.closeAllConnections()
  }
})

/** Starts a server with this listener, and records the paths of the requests. */
async function answering(listener: RequestListener): Promise<{ url: string; paths: string[] }> {
  const paths: string[] = []
  const server = createServer((request, response) => {
    paths.push(`${request.method} ${request.url}`)
    request.resume().on('end', () => listener(request, response))
  })
  servers.push(server)
  return { url: await listen(server), paths }
}

const ok: RequestListener = (_request, response) => void response.end('here')

const unavailable: RequestListener = (_request, response) =>
  void response.writeHead(503, { 'retry-after': '1' }).end('{"error":"not-leader"}')

const redirecting =
  (to: () => string): RequestListener =>
  ({ url }, response) =>
    void response.writeHead(307, { location: to() + url }).end()

/** An address on which no server listens. */
const nowhere = async (): Promise<string> => `http://127.0.0.1:${await freePort()}`

const get = { method: 'GET', path: '/kv/x' } as const
const put = { method: 'PUT', path: '/kv/x', body: Buffer.from('x') } as const

describe('redirects', () => {
  it('a redirect is followed with the same path and value', async () => {
    const bodies: string[] = []
    const leader = await answering((_request, response) => void response.end('written'))
    servers.at(-1)!.prependListener('request', (request) => {
      request.on('data', (chunk: Buffer) => bodies.push(chunk.toString()))
    })
    const follower = await answering(redirecting(() => leader.url))
    const path = '/kv/a%2F../b/../c?d=%20'
    const answer = await requestWithRetry({ ...put, path }, { servers: [follower.url] })
    expect(answer).toMatchObject({ status: 200, server: leader.url })
    expect(leader.paths).toEqual([`PUT ${path}`])
    expect(bodies).toEqual(['x'])
  })

  it('circular redirects are followed five times for each server, and end with an error after the time limit [F49]', async () => {
    const first: { url: string; paths: string[] } = await answering(redirecting(() => second.url))
    const second = await answering(redirecting(() => first.url))
    const options = { servers: [first.url, second.url], retryFor: 0 }
    await expect(requestWithRetry(put, options)).rejects.toMatchObject({
      code: 'too-many-redirects',
      message: containing(first.url),
    })
    expect(first.paths.length + second.paths.length).toBe(12)
  })

  it('circular redirects end when one of the two servers leads [F49]', async () => {
    let asked = 0
    const first: { url: string; paths: string[] } = await answering(redirecting(() => second.url))
    const second = await answering((request, response) =>
      (++asked < 5 ? redirecting(() => first.url) : ok)(request, response),
    )
    expect((await requestWithRetry(put, { servers: [first.url] })).server).toBe(second.url)
  })

  it('a redirect to an invalid address is an error', async () => {
    const { url } = await answering(redirecting(() => 'ftp://elsewhere'))
    await expect(requestWithRetry(get, { servers: [url] })).rejects.toMatchObject({
      code: 'bad-redirect',
    })
  })

  it('a redirect to a leader that is down is an error after the time limit [F49]', async () => {
    const down = await nowhere()
    const { url, paths } = await answering(redirecting(() => down))
    await expect(requestWithRetry(put, { servers: [url], retryFor: 300 })).rejects.toMatchObject({
      code: 'leader-unreachable',
      message: containing(down),
    })
    expect(paths.length).toBeGreaterThan(1)
  })
})

describe('a server that is down', () => {
  it('the next server is asked if one is down', async () => {
    const { url } = await answering(ok)
    const options = { servers: [await nowhere(), url] }
    expect((await requestWithRetry(put, options)).body.toString()).toBe('here')
  })

  it('a request fails at once if all servers are down', async () => {
    const all = [await nowhere(), await nowhere()]
    await expect(requestWithRetry(get, { servers: all, retryFor: 60_000 })).rejects.toMatchObject({
      code: 'unreachable',
      message: containing(all[0]!),
    })
  })
})

describe('a cluster without a leader', () => {
  it('a request is repeated until there is a leader', async () => {
    let asked = 0
    const { url } = await answering((request, response) =>
      (++asked < 4 ? unavailable : ok)(request, response),
    )
    expect((await requestWithRetry(put, { servers: [await nowhere(), url] })).status).toBe(200)
    expect(asked).toBe(4)
  })

  it('a write is repeated until there is disk space', async () => {
    let asked = 0
    const full: RequestListener = (_request, response) =>
      void response.writeHead(507, { 'retry-after': '1' }).end('{"error":"no-space"}')
    const { url } = await answering((request, response) =>
      (++asked < 3 ? full : ok)(request, response),
    )
    expect((await requestWithRetry(put, { servers: [url] })).status).toBe(200)
    expect(asked).toBe(3)
  })

  it('a request without a leader ends with the last response after the time limit', async () => {
    const { url } = await answering(unavailable)
    expect((await requestWithRetry(get, { servers: [url], retryFor: 300 })).status).toBe(503)
  })
})

describe('a server that ends the connection', () => {
  const breaking: RequestListener = (request) => void request.socket.destroy()

  it('a write has an unknown outcome if the connection ends, and is not sent again [F42]', async () => {
    const first = await answering(breaking)
    const second = await answering(ok)
    await expect(requestWithRetry(put, { servers: [first.url, second.url] })).rejects.toMatchObject(
      {
        code: 'unknown-outcome',
      },
    )
    expect(second.paths).toEqual([])
  })

  it('a write has an unknown outcome if the connection ends in the middle of the response [F42]', async () => {
    const { url } = await answering((request, response) => {
      response.writeHead(200, { 'content-length': '10' })
      response.write('12345', () => request.socket.destroy())
    })
    await expect(requestWithRetry(put, { servers: [url] })).rejects.toMatchObject({
      code: 'unknown-outcome',
    })
  })

  it('a read is sent to the next server if the connection ends', async () => {
    const first = await answering(breaking)
    const second = await answering(ok)
    const answer = await requestWithRetry(get, { servers: [first.url, second.url] })
    expect(answer.server).toBe(second.url)
  })
})

describe('a write with an idempotency key', () => {
  const named = { ...put, headers: { 'idempotency-key': 'k' } }
  const breaking: RequestListener = (request) => void request.socket.destroy()
  const unknown: RequestListener = (_request, response) =>
    void response.writeHead(504).end('{"outcome":"unknown"}')

  it.each([
    ['ends the connection', breaking],
    ['does not know the outcome', unknown],
  ])(
    'a write is sent again with the same idempotency key if a server %s [F42]',
    async (_what, listener) => {
      const first = await answering(listener)
      const keys: unknown[] = []
      const second = await answering(({ headers }, response) => {
        keys.push(headers['idempotency-key'])
        response.end('here')
      })
      const answer = await requestWithRetry(named, { servers: [first.url, second.url] })
      expect(answer).toMatchObject({ status: 200, server: second.url })
      expect(first.paths).toHaveLength(1)
      expect(keys).toEqual(['k'])
    },
  )

  it('a write with an idempotency key is repeated until its outcome is known, even if no server is up meanwhile', async () => {
    let asked = 0
    const { url } = await answering((request, response) =>
      (++asked < 4 ? breaking : ok)(request, response),
    )
    expect((await requestWithRetry(named, { servers: [await nowhere(), url] })).status).toBe(200)
    expect(asked).toBe(4)
  })

  it('a write that may have been received stays unknown, whatever refuses it later [F42]', async () => {
    let asked = 0
    const { url, paths } = await answering((request, response) =>
      (++asked < 2 ? breaking : unavailable)(request, response),
    )
    const options = { servers: [url], retryFor: 300 }
    await expect(requestWithRetry(named, options)).rejects.toMatchObject({
      code: 'unknown-outcome',
    })
    expect(paths.length).toBeGreaterThan(1)
  })

  const afterUnknown = async (status: number) => {
    const first = await answering(unknown)
    const second = await answering((_request, response) => void response.writeHead(status).end())
    return (await requestWithRetry(named, { servers: [first.url, second.url] })).status
  }

  it.each([401, 403, 413, 429, 500, 502])('a write stays unknown after a %i', async (status) => {
    expect(await afterUnknown(status)).toBe(504)
  })

  it.each([204, 404, 412, 422])('the result %i ends the doubt', async (status) => {
    expect(await afterUnknown(status)).toBe(status)
  })
})

describe('a server that does not respond', () => {
  it('a request waits for a silent server no longer than its timeout', async () => {
    const { url } = await answering(() => undefined)
    const options = { servers: [url], timeout: 100, retryFor: 0 }
    await expect(requestWithRetry(put, options)).rejects.toMatchObject({ code: 'unknown-outcome' })
    await expect(requestWithRetry(get, options)).rejects.toMatchObject({ code: 'unreachable' })
  })
})
