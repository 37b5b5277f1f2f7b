import { expect, it, onTestFinished } from 'vitest'
import { startNode } from '../../tools/rig/child.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { folderWith, remove } from '../docs/run.ts'
import { forTest } from '../support/forTest.ts'

it('after cluster.disconnect(), a worker ends although clients are connected over TCP and WebSocket', async () => {
  const [tcp, http] = await freePorts(2)
  const folder = folderWith(`
    import cluster from 'node:cluster'
    import { once } from 'node:events'
    import { createServer } from 'node:http'
    import { connect } from 'rxraft/client'
    import { serveClients } from 'rxraft/client/server'
    import { serveWebSockets } from 'rxraft/client/websocket'
    import { replica } from 'rxraft/replica'
    import { WebSocket, WebSocketServer } from 'ws'

    if (cluster.isWorker) {
      const machine = { initial: 0, apply: (count) => [count, count], query: (count) => count }
      const node = await replica({ machine, directory: 'data', sameHost: true })
      const server = createServer().listen(${http}, '127.0.0.1')
      serveWebSockets(node, { allow: { command: () => true, query: () => true }, cluster: 'shop', server, WebSocketServer }).subscribe()
      serveClients(node, { allow: { command: () => true, query: () => true }, cluster: 'shop', listen: '127.0.0.1:${tcp}' }).subscribe()
      node.onStop(() => server.close())
    } else {
      const worker = cluster.fork()
      for (const address of ['127.0.0.1:${tcp}', 'ws://127.0.0.1:${http}/clients']) {
        const client = connect({ servers: [address], cluster: 'shop', WebSocket, timeout: Infinity })
        await new Promise((next) => client.liveQuery('').subscribe(next))
      }
      cluster.disconnect()
      process.exit((await once(worker, 'exit'))[0])
    }`)
  onTestFinished(() => remove(folder))
  const child = forTest(startNode(['block.js'], { cwd: folder }))
  expect(await child.exited).toEqual({ code: 0, signal: null })
  expect(child.stderr).not.toContain('could not')
})
