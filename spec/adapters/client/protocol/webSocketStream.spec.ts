import { createServer } from 'node:http'
import type { Socket } from 'node:net'
import { asyncScheduler } from 'rxjs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import {
  MESSAGE_BYTES,
  WebSocketStream,
} from '../../../../adapters/client/protocol/webSocketStream.ts'
import { eventually } from '../../../../tools/rig/eventually.ts'

/** Both ends of a WebSocket: the client's, and the server's with the socket below it. */
async function pair() {
  const server = createServer()
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as { readonly port: number }
  const sockets = new WebSocketServer({ noServer: true, perMessageDeflate: false })
  const accepted = new Promise<readonly [WebSocket, Socket]>((resolve) => {
    server.on('upgrade', (request, socket, head) => {
      sockets.handleUpgrade(request, socket, head, (item) => resolve([item, socket as Socket]))
    })
  })
  const near = new WebSocket(`ws://127.0.0.1:${port}`, { perMessageDeflate: false })
  near.binaryType = 'arraybuffer'
  await new Promise((resolve) => near.on('open', resolve))
  const [far, below] = await accepted
  onTestFinished(() => {
    near.terminate()
    server.close()
  })
  const wires = [
    new WebSocketStream(near, asyncScheduler),
    new WebSocketStream(far, asyncScheduler, below),
  ] as const
  return { near, far, wires }
}

it('bytes beyond the longest message take several messages, and arrive as the same stream', async () => {
  const { far, wires } = await pair()
  const sizes: number[] = []
  const heard: number[] = []
  far.on('message', (data: Buffer) => sizes.push(data.length))
  wires[1].on('data', (bytes: Uint8Array) => void heard.push(...bytes))
  const bytes = Uint8Array.from({ length: 2 * MESSAGE_BYTES + 10 }, (_, i) => i % 251)
  wires[0].write(bytes)
  await eventually(() => heard.length === bytes.length || undefined)
  expect(sizes).toEqual([...Array<number>(8).fill(16 * 1024), 10])
  expect(Uint8Array.from(heard)).toEqual(bytes)
})

it.each([
  ['a client, which has to look', 0],
  ['a server, which hears it', 1],
] as const)('unsent bytes are counted, and a drain is reported, at %s', async (_, end) => {
  const { near, far, wires } = await pair()
  const [wire, reader] = [wires[end], end === 0 ? far : near]
  let drained = 0
  wire.on('drain', () => drained++)
  reader.pause()
  for (let i = 0; i < 512; i++) wire.write(new Uint8Array(MESSAGE_BYTES))
  await new Promise((resolve) => setImmediate(resolve))
  expect(wire.writableLength).toBeGreaterThan(MESSAGE_BYTES)
  expect(drained).toBe(0)
  reader.resume()
  await eventually(() => drained === 1 || undefined)
  expect(wire.writableLength).toBeLessThanOrEqual(MESSAGE_BYTES)
})

it('a paused server receives nothing until it resumes', async () => {
  const { wires } = await pair()
  let heard = 0
  wires[1].on('data', ({ length }: Uint8Array) => (heard += length))
  wires[1].pause()
  wires[0].write(new Uint8Array(1000))
  await eventually(() => wires[0].writableLength === 0 || undefined)
  expect(heard).toBe(0)
  wires[1].resume()
  await eventually(() => heard === 1000 || undefined)
})

it('nothing is sent on a WebSocket that is closing, because browsers log that as an error', async () => {
  const { near, wires } = await pair()
  const send = vi.spyOn(near, 'send')
  near.close()
  wires[0].write(Uint8Array.of(1))
  expect(send).not.toHaveBeenCalled()
})
