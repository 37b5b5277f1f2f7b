import { Agent, get, request, type ClientRequest } from 'node:http'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Servers, type Server } from './servers.ts'
import { eventually } from '../../tools/rig/eventually.ts'

let servers: Servers

beforeEach(async () => {
  servers = await Servers.create()
})
afterEach(() => servers.close())

/** Writes over one connection that stays open. */
function writer({ http }: Server): (key: string, value: string) => Promise<number> {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 })
  return (key, value) =>
    new Promise((resolve, reject) => {
      const put = request(`${http}/kv/${key}`, { method: 'PUT', agent }, (response) => {
        response.resume().on('end', () => resolve(response.statusCode!))
      })
      put.on('error', reject).end(value)
    })
}

/** Resolves with the status of a watch, or with `closed` if the server closed the connection. */
const watch = ({ http }: Server, watches: ClientRequest[]): Promise<number | 'closed'> =>
  new Promise((resolve) => {
    const asked = get(`${http}/watch`, { agent: false }, (response) => {
      response.on('error', () => undefined).resume()
      resolve(response.statusCode!)
    })
    watches.push(asked.on('error', () => resolve('closed')))
  })

test('a server reserves file descriptors for its log, and refuses clients beyond the rest', async () => {
  const args = ['--segment', '65536', '--snapshot-entries', '100', '--snapshot-tail', '1']
  // An idle server has 36 descriptors on Node.js 24, and reserves 24 more.
  const server = servers.start('a', { founders: ['a'], descriptors: 80, args })
  await servers.leader()
  const put = writer(server)
  expect(await put('first', '1')).toBe(200)

  const watches: ClientRequest[] = []
  const ends = await Promise.all(Array.from({ length: 100 }, () => watch(server, watches)))
  const refused = ends.filter((end) => end !== 200)
  expect(refused.length).toBeGreaterThan(0)
  expect(refused.length).toBeLessThan(ends.length)
  for (const end of refused) expect([503, 'closed']).toContain(end)

  // Enough for more than ten log files and three snapshots.
  for (let i = 0; i < 300; i++) expect(await put(`key${i}`, 'x'.repeat(4_000))).toBe(200)
  const asked = ['/healthz', '/status'].map((path) => fetch(server.http + path))
  expect((await Promise.all(asked)).map(({ status }) => status)).toEqual([200, 503])
  expect(server.output().match(/clients are refused/g)).toHaveLength(1)

  for (const request of watches) request.destroy()
  await eventually(
    async () => ((await fetch(`${server.http}/status`)).ok ? true : undefined),
    'room for clients',
  )
  expect(await servers.stop('a', 'SIGTERM')).toEqual({ code: 0, signal: null })
})
