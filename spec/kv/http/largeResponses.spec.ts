import { once } from 'node:events'
import { get, request, type IncomingMessage, type ServerResponse } from 'node:http'
import { firstValueFrom, take, toArray } from 'rxjs'
import { serveWebSockets } from 'rxraft/client/websocket'
import { afterEach, expect, it, onTestFinished } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import { clientService } from '../../../kv/clients/clientService.ts'
import { connect } from '../../../kv/connect.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { alone, leading, start, stopAll, type Running } from '../support.ts'

afterEach(stopAll)

const MIB = 2 ** 20

/** The budget, and one response more. */
const BOUND = 40 * MIB

/** Starts a server with values of 1 MB. */
async function filled(count: number, byte = 'x'): Promise<Running> {
  const running = await leading()
  for (let i = 0; i < count; i++) await running.put(`k${i}`, byte.repeat(1_000_000))
  return running
}

const sum = (all: readonly { readonly writableLength: number }[]): number =>
  all.reduce((bytes, it) => bytes + it.writableLength, 0)

// JSON takes six bytes for this one, so that the buffers of the operating system take no whole response.
it.each(['/kv?limit=1', '/watch?from=1'])(
  'clients that do not read %s take bounded memory, and get everything once they do',
  async (path) => {
    const running = await filled(1, '\x01')
    const responses: ServerResponse[] = []
    running.server.on('request', (_, response) => responses.push(response))
    const requests = Array.from({ length: 12 }, () => get(running.url + path, { agent: false }))
    const answers = requests.map(async (it) => (await once(it, 'response'))[0] as IncomingMessage)
    await eventually(() => (responses.length === 12 && sum(responses) > 30 * MIB) || undefined)
    expect((await running.put('small', 'x')).status).toBe(200)
    expect((await running.ask('/kv/small')).text).toBe('x')
    expect(sum(responses)).toBeLessThan(BOUND)
    const read = async (answer: Promise<IncomingMessage>): Promise<boolean> => {
      let bytes = 0
      for await (const chunk of await answer)
        if ((bytes += (chunk as Buffer).length) > 6_000_000) return true
      return false
    }
    expect(await Promise.all(answers.map(read))).toEqual(requests.map(() => true))
  },
)

it('large bodies wait while unfinished ones fill the memory, and small ones do not', async () => {
  const running = await leading()
  const begun: IncomingMessage[] = []
  running.server.on('request', (it) => begun.push(it))
  const options = { method: 'PUT', agent: false, headers: { 'content-length': 1_000_000 } }
  const requests = Array.from({ length: 40 }, () => request(`${running.url}/kv/x`, options))
  const answers = requests.map(async (it) => (await once(it, 'response'))[0] as IncomingMessage)
  for (const it of requests) it.write(new Uint8Array(999_999))
  await eventually(() => begun.length === 40 && begun.some((it) => it.isPaused()))
  expect((await running.put('small', 'x')).status).toBe(200)
  for (const it of requests) it.end('x')
  for (const answer of answers) expect((await answer).resume().statusCode).toBe(200)
})

it('a ninth backup at a time is refused', async () => {
  // Without a leader, each backup waits.
  const { ask } = await start({ ...alone(), queryTimeout: Infinity })
  const first = await Promise.race(Array.from({ length: 9 }, () => ask('/backup')))
  expect([first.status, first.json.error]).toEqual([503, 'overloaded'])
})

it('a client that asks for many large answers and changes at once gets them a few at a time', async () => {
  const { node, history, server, url, life } = await filled(16)
  const service = clientService(node, history, MIB)
  life.add(
    serveWebSockets(node, { cluster: 'rxraft', server, WebSocketServer, ...service }).subscribe(),
  )
  let most = 0
  server.on('upgrade', (_, socket) => {
    const write = socket.write.bind(socket) as (...args: unknown[]) => boolean
    socket.write = (...args: unknown[]) => {
      most = Math.max(most, socket.writableLength)
      return write(...args)
    }
  })
  const client = connect({ servers: [`${url.replace('http', 'ws')}/clients`], WebSocket })
  onTestFinished(() => client.close())
  const keys = Array.from({ length: 16 }, (_, i) => `k${i}`)
  const [changes, ...items] = await Promise.all([
    firstValueFrom(client.watch('', 1).pipe(take(16), toArray())),
    ...keys.map((key) => firstValueFrom(client.get(key))),
  ])
  expect([changes.map(({ key }) => key), items.map((item) => item?.key)]).toEqual([keys, keys])
  expect(most).toBeLessThan(6 * MIB)
})
