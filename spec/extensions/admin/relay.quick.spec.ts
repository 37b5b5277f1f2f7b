import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { NEVER } from 'rxjs'
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { expect, it, onTestFinished, vi } from 'vitest'
import { handle } from '../../../extensions/admin/application/handle.ts'
import { tokenGuard } from '../../../extensions/admin/application/tokenGuard.ts'
import { Forwarder } from '../../../extensions/admin/http/forwarding.ts'
import { json } from '../../../extensions/admin/http/replies.ts'
import { routesOf } from '../../../extensions/admin/http/routes.ts'
import { peerServer } from '../../../extensions/admin/tunnel/peerServer.ts'
import { ask, listen } from '../../kv/support.ts'
import { counter } from '../replica/support.ts'
import { headers, served, token } from './support.ts'

const node = raft({ id: 'a', machine: counter, log: false, storage: memory() })

const SNAPSHOT = 'POST /snapshot HTTP/1.1\r\nHost: b\r\nContent-Length: 2\r\n\r\n{}'

/** The far end of tunnels, for which TCP connections stand in. */
async function peer() {
  const snapshot = vi.fn(() => json(200, {}))
  const routes = routesOf(undefined, {
    '/snapshot': { POST: snapshot },
    '/status': {
      GET: async (_, { right, body }) =>
        json(200, { ...right, body: Buffer.from(await body.read(1_000)).toString() }),
    },
  })
  const server = peerServer({ node, routes })
  onTestFinished(() => server.close().closeAllConnections())
  const url = await listen(server)
  return { url, routes, snapshot, open: () => connect(Number(new URL(url).port), '127.0.0.1') }
}

it('a relayed body stays a body, and the request has the role of its caller', async () => {
  const { open, routes, snapshot } = await peer()
  const router = {
    node,
    routes,
    guard: tokenGuard({ readToken: token }),
    forwarder: new Forwarder({ leader$: NEVER }, undefined, open),
    isMember: () => true,
  }
  const url = await served((request, response) => handle(router, request, response, request.url!))
  const sent = {
    ...headers,
    'content-length': String(SNAPSHOT.length),
    'rxraft-caller-role': 'admin',
  }
  const answer = await ask(url, '/servers/b/status', { headers: sent, body: SNAPSHOT })
  expect(answer.json).toEqual({ role: 'read', body: SNAPSHOT })
  expect(snapshot).not.toHaveBeenCalled()
})

it.each(['1.0', '1.1'])('a tunnel carries no second request of HTTP/%s', async (version) => {
  const { open, snapshot } = await peer()
  const socket = open()
  socket.write(`GET /status HTTP/1.1\r\nHost: b\r\n\r\n${SNAPSHOT.replace('1.1', version)}`)
  expect((await text(socket)).match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 200'])
  expect(snapshot).not.toHaveBeenCalled()
})

it.each([
  ['read', 403],
  ['unknown', 403],
  ['admin', 200],
  [undefined, 200],
])('a snapshot for a caller with the role %s gets %i', async (role, status) => {
  const { url } = await peer()
  const request = { method: 'POST', headers: role ? { 'rxraft-caller-role': role } : {} }
  expect((await ask(url, '/snapshot', request)).status).toBe(status)
})
