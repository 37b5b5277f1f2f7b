import { connect } from 'node:net'
import { afterEach, describe, expect, it } from 'vitest'
import { type Running, start, stopAll } from './support.ts'
import { eventually } from '../../tools/rig/eventually.ts'

afterEach(stopAll)

/** Starts a server, and waits until it leads. */
async function leading(): Promise<Running> {
  const running = await start()
  await eventually(async () => (await running.ask('/readyz')).status === 200 || undefined)
  return running
}

describe('a client that offers another protocol', () => {
  const offer = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': '' }

  it('the offer to upgrade to an unknown protocol is ignored, and the request is answered', async () => {
    const { put, ask, url } = await leading()
    expect((await put('x', 'a value', offer)).status).toBe(200)
    expect(await ask('/kv/x', { headers: offer })).toMatchObject({ status: 200, text: 'a value' })
    expect((await ask('/nowhere', { headers: offer })).status).toBe(404)
    const { hostname, port } = new URL(url)
    const socket = connect(Number(port), hostname)
    const get = 'GET /kv/x HTTP/1.1\r\nhost: a\r\n'
    const offered = 'connection: upgrade\r\nupgrade: h2c\r\n\r\n'
    socket.write(`${get}${offered}${get}connection: close\r\n\r\n`)
    let answers = ''
    socket.on('data', (data: Buffer) => (answers += data.toString()))
    await new Promise((resolve) => socket.on('close', resolve))
    expect(answers.match(/a value/g)).toHaveLength(2)
  })

  it('a client that offers another protocol may disconnect at once', async () => {
    const { url, ask } = await leading()
    const { hostname, port } = new URL(url)
    const socket = connect(Number(port), hostname)
    const head = 'PUT /kv/x HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: h2c\r\n'
    const body = 'content-length: 10\r\n\r\n12345'
    await new Promise((resolve) => socket.write(head + body, resolve))
    socket.resetAndDestroy()
    expect((await ask('/kv/x')).status).toBe(404)
  })

  it('an offer behind a request that is still under way gets its answer in turn', async () => {
    const { url, put } = await leading()
    await put('x', 'a value')
    const socket = connect(Number(new URL(url).port), '127.0.0.1')
    const get = 'GET /kv/x HTTP/1.1\r\nhost: a\r\n'
    const offered = `${get}connection: upgrade\r\nupgrade: h2c\r\n\r\n`
    socket.write(`${get}\r\n${get}\r\n${offered}${offered}${get}connection: close\r\n\r\n`)
    expect((await socket.toArray()).join('').match(/a value/g)).toHaveLength(5)
  })
})

it('a WebSocket is closed while nothing serves clients', async () => {
  const { url } = await leading()
  const socket = connect(Number(new URL(url).port), '127.0.0.1')
  socket.write(
    'GET /clients HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n',
  )
  expect(await socket.toArray()).toEqual([])
})

it('idle connections are kept longer than load balancers keep theirs, up to 10 minutes', async () => {
  const { ask } = await leading()
  const { headers } = await ask('/healthz', { headers: { connection: 'keep-alive' } })
  expect(headers['keep-alive']).toBe('timeout=620')
})
