import { once } from 'node:events'
import { combine, raft } from 'rxraft'
import { serveClients } from 'rxraft/client/server'
import { coordinate, coordination, serveCoordination } from 'rxraft/coordination'
import { memory } from 'rxraft/storage/memory'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { folderWith, remove, start } from '../docs/run.ts'
import { ALLOW_ALL } from '../support/allowAll.ts'

const WORKER = `
import { takeWhile } from 'rxjs'
import { connect } from 'rxraft/client'
import { coordinate } from 'rxraft/coordination'

// The host's clock runs slower on a busy machine, and the session's timeout follows it.
function block(ms) {
  const never = new Int32Array(new SharedArrayBuffer(4))
  for (const end = performance.now() + ms; performance.now() < end; ) Atomics.wait(never, 0, 0, 10)
}

const client = connect({ cluster: 'shop', servers: [process.argv[2]] })
coordinate(client, { sessionTimeout: 100 })
  .queue('q')
  .work(({ attempt }) => (block(800), attempt))
  .pipe(takeWhile(({ state }) => state === 'lost'))
  .subscribe({ complete: () => client.close() })
`

it('a worker that blocks beyond its session loses the job, finishes it later, and ends by itself', async () => {
  const [port] = await freePorts(1)
  const listen = `127.0.0.1:${port}`
  const node = raft({ id: 'a', machine: combine(coordination), storage: memory() })
  const running = node.connect()
  serveClients(node, {
    allow: ALLOW_ALL,
    cluster: 'shop',
    listen,
    ...serveCoordination(node),
  }).subscribe()
  const folder = folderWith(WORKER)
  const worker = start(folder, listen)
  const exit = once(worker.process, 'exit')
  onTestFinished(async () => {
    running.unsubscribe()
    await worker.end()
    remove(folder)
  })
  const queue = coordinate(node).queue('q')
  expect(await queue.result(await queue.add('heavy'))).toBeGreaterThan(1)
  expect(await exit).toEqual([0, null])
})
