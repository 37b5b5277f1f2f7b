import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { mkdtempSync } from 'node:fs'
import { Agent } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { visit } from '../../tools/rig/visit.ts'
import { serve } from '../../kv/serve.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { collectGarbage } from '../support/memory.ts'
import { removeDirectory } from '../support/removeDirectory.ts'

it('a server keeps no connection of clients and watchers that have left', async () => {
  const sockets: WeakRef<object>[] = []
  const track = (event: unknown): void =>
    void sockets.push(new WeakRef((event as { socket: object }).socket))
  subscribe('net.server.socket', track)
  const data = mkdtempSync(join(tmpdir(), 'rxraft-churn-'))
  const [peer, http, clients] = (await freePorts(3)) as [number, number, number]
  const host = '127.0.0.1'
  const running = serve({
    id: 'a',
    cluster: 'rxraft',
    data,
    maxValueBytes: 1024,
    segmentSize: 1 << 20,
    listen: `${host}:${peer}`,
    http: { host, port: http },
    clients: { host, port: clients },
    members: [{ id: 'a', peer: `${host}:${peer}`, http: `http://${host}:${http}` }],
  }).subscribe()
  onTestFinished(() => {
    unsubscribe('net.server.socket', track)
    running.unsubscribe()
    return removeDirectory(data)
  })

  const agent = new Agent({ keepAlive: true })
  await Promise.all(Array.from({ length: 10 }, () => visit(`${host}:${http}`, clients, agent)))
  agent.destroy()

  expect(sockets.length).toBeGreaterThan(20)
  await eventually(() => {
    collectGarbage()
    // The server may still refer to the last one on each port.
    return sockets.filter((socket) => socket.deref() !== undefined).length <= 2
  })
})
