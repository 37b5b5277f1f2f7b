// @module-tag search
import fc from 'fast-check'
import { connect } from 'node:net'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ask, start, stopAll, type Running } from '../kv/support.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { runsOf } from '../support/searches.ts'

let store: Running

beforeAll(async () => {
  store = await start()
  await eventually(async () => (await store.ask('/readyz')).status === 200 || undefined)
})
afterAll(stopAll)

/** The only statuses that the server may answer with. */
const ANSWERS = [200, 302, 304, 400, 404, 405, 408, 410, 412, 413, 414, 431, 503, 504]

/** Any characters that a path may contain. */
const path = fc
  .oneof(
    fc.webPath(),
    fc.string({ maxLength: 60 }).map((text) => `/kv/${text}`),
  )
  .map((text) => (text.startsWith('/') ? text : `/${text}`).replaceAll(/[^!-~]/g, '%41'))

describe('hostile requests', () => {
  it('the server answers any path, method and parameters, never with status 500 [F48] [F57]', async () => {
    const method = fc.constantFrom('GET', 'PUT', 'POST', 'DELETE', 'PATCH', 'OPTIONS')
    const value = fc.string({ maxLength: 20 }).map((text) => text.replaceAll(/[^ -~]/g, '?'))
    const headers = fc.record({ 'if-match': value, 'if-none-match': value }, { requiredKeys: [] })
    await fc.assert(
      fc.asyncProperty(path, method, headers, value, async (to, how, said, search) => {
        const query = to.startsWith('/watch') ? '' : `?limit=${encodeURIComponent(search)}`
        const reply = await ask(store.url, to + query, { method: how, headers: said })
        expect(ANSWERS, `${how} ${to} ${reply.text}`).toContain(reply.status)
      }),
      { numRuns: runsOf(150) },
    )
  })

  it('random bytes end their own connection, and no other [F55] [F57]', async () => {
    await fc.assert(
      fc.asyncProperty(fc.uint8Array({ minLength: 1, maxLength: 300 }), async (bytes) => {
        await sendBytes(bytes)
      }),
      { numRuns: runsOf(60) },
    )
    expect((await store.put('alive', 'yes')).status).toBe(200)
  })
})

/** Sends bytes on a new connection, and waits for its end. The server must respond with HTTP only. */
function sendBytes(bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect(Number(new URL(store.url).port), '127.0.0.1')
    let answer = ''
    socket.on('data', (chunk: Buffer) => (answer += chunk.toString('latin1')))
    socket.on('error', () => undefined)
    socket.on('close', () => {
      if (/^(HTTP\/1\.1 |$)/.test(answer)) resolve()
      else reject(new Error(answer))
    })
    socket.end(bytes)
  })
}
