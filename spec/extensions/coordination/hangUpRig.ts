import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { firstValueFrom, merge } from 'rxjs'
import { combine } from 'rxraft'
import { serveClients } from 'rxraft/client/server'
import { serveWebSockets } from 'rxraft/client/websocket'
import { coordinate, coordination, serveCoordination } from 'rxraft/coordination'
import { memory } from 'rxraft/storage/memory'
import { onTestFinished } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { freePorts } from '../../../tools/rig/ports.ts'
import { raft } from '../../support/standIn.ts'
import { record } from './world.ts'

export type Kind = 'tcp' | 'ws'

export const addressOf = (kind: Kind, port: number): string =>
  kind === 'tcp' ? `127.0.0.1:${port}` : `ws://127.0.0.1:${port}/clients`

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

/** A lone server with a port of each kind. */
export async function startServer() {
  const node = raft({ id: 'a', machine: combine(coordination), log: false, storage: memory() })
  const running = node.connect()
  onTestFinished(() => running.unsubscribe())
  const server = createHttpServer()
  const ports = { tcp: (await freePorts(1))[0]!, ws: await listen(server) }
  const hangUps: boolean[] = []
  const watch = (topic: unknown) => {
    const source = serveCoordination(node).watch(topic)
    const onHangUp: typeof source.onHangUp = (hangUp) => {
      hangUps.push(hangUp!.isCertain)
      source.onHangUp?.(hangUp)
    }
    return { ...source, onHangUp }
  }
  const allow = { command: () => true, query: () => true, watch: () => true }
  const options = { cluster: 'shop', watch, allow }
  running.add(
    merge(
      serveClients(node, { ...options, listen: addressOf('tcp', ports.tcp) }),
      serveWebSockets(node, { ...options, server }),
    ).subscribe(),
  )
  const own = coordinate(node)
  const commits = record(node.commits$)
  return {
    ports,
    own,
    /** Waits for a hang-up, and for longer than the server takes to act on it. Counts its reports of death. */
    async deathsAfterHangUp(): Promise<number> {
      await eventually(() => hangUps.length > 0)
      await own.queue('wait').add(0, { delay: 300 })
      await firstValueFrom(own.queue('wait').work(() => 0))
      return commits.values.filter(({ command }) => command[1].type === 'gone').length
    },
    locks: async () => (await own.overview()).locks.map(({ name }) => name),
  }
}

/** Passes bytes on, and adds no header. */
export async function startProxy(target: number) {
  const sockets: Socket[] = []
  const server = createServer((near) => {
    const far = connect(target, '127.0.0.1')
    near.pipe(far).pipe(near)
    near.on('error', () => far.end())
    far.on('error', () => near.end())
    sockets.push(near, far)
  })
  const stop = (): void => {
    server.close()
    for (const socket of sockets) socket.destroy()
  }
  onTestFinished(stop)
  return { port: await listen(server), stop }
}
