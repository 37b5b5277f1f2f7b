import type { IncomingMessage } from 'node:http'
import { connect } from 'node:net'
import { Server, type Socket } from 'socket.io'
import { expect, it, onTestFinished } from 'vitest'
import { guardSockets } from '../../../examples/recipes/socketGuard.ts'
import { chatClient, httpServer, portOf, whenConnected } from './support.ts'

function fail(where: string): never {
  throw new Error(where)
}

function listen(socket: Socket): void {
  const removed = () => fail('removed')
  socket.on('throws', removed).off('throws', removed)
  socket.on('throws', () => fail('throws'))
  socket.once('once', () => fail('once'))
  socket.on('rejects', () => Promise.reject(new Error('rejects')))
  socket.on('answers', (answer: () => void) => answer())
  socket.on('disconnect', () => fail('disconnect'))
  fail('connection')
}

it.each(['/', '/early', '/late', '/team-1'])('no listener in %s ends the process', async (path) => {
  const server = httpServer()
  const io = new Server(server)
  onTestFinished(() => io.close())
  const errors: string[] = []
  io.of('/early', listen)
  guardSockets(io, (error) => errors.push((error as Error).message))
  for (const name of ['/', '/late', /^\/team-\d$/]) io.of(name).on('connection', listen)
  const client = chatClient(await portOf(server), { path })
  await whenConnected(client)
  for (const name of ['throws', 'once', 'once', 'rejects', 'answers']) client.socket.emit(name)
  await client.socket.emitWithAck('answers')
  client.socket.close()
  await expect
    .poll(() => errors.toSorted())
    .toEqual(['answer is not a function', 'connection', 'disconnect', 'once', 'rejects', 'throws'])
})

it('a connection that is reset while a middleware waits does not end the process', async () => {
  const server = httpServer()
  const io = new Server(server)
  onTestFinished(() => io.close())
  guardSockets(io)
  const client = connect(await portOf(server), '127.0.0.1')
  const hadError = new Promise((resolve) => {
    io.engine.use(({ socket }: IncomingMessage) => {
      socket.on('close', resolve)
      client.resetAndDestroy()
    })
  })
  const headers = 'host: localhost\r\nconnection: upgrade\r\nupgrade: websocket'
  client.write(`GET /socket.io/?EIO=4&transport=websocket HTTP/1.1\r\n${headers}\r\n\r\n`)
  expect(await hadError).toBe(true)
})

it('a connection at a wrong path is closed although its client keeps it open', async () => {
  const server = httpServer()
  const io = new Server(server, { destroyUpgradeTimeout: 1 })
  onTestFinished(() => io.close())
  guardSockets(io)
  const client = connect({ port: await portOf(server), host: '127.0.0.1', allowHalfOpen: true })
  onTestFinished(() => void client.destroy())
  const hadError = new Promise((resolve) =>
    server.on('connection', (it) => it.on('close', resolve)),
  )
  client.write(
    'GET /wrong HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n',
  )
  expect(await hadError).toBe(false)
})
