import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { startCluster } from '../../tools/rig/jobs/cluster.ts'
import { connectTo } from '../../tools/rig/jobs/connect.ts'
import { eventually } from '../../tools/rig/eventually.ts'

it('a job that has crashed one voter of three waits until that voter is back', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-poison-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const cluster = await startCluster(directory, {
    program: new URL('poisonVoter.ts', import.meta.url),
  })
  const { shop, close } = connectTo(cluster.address)
  onTestFinished(async () => void (close(), await cluster.stop()))
  const queue = shop.queue('q')
  await eventually(async () => (await shop.queue('connected').counts()).waiting === 3)
  const { id } = await queue.addOnce('poison', { once: 'x' })
  await eventually(async () => (await queue.counts()).totals?.losses === 1)
  await queue.result(await queue.add('good'))
  expect(await queue.get(id)).toMatchObject({ state: 'waiting', attempt: 1 })
  await eventually(() => cluster.servers.some(({ hasExited }) => hasExited))
  cluster.servers.find(({ hasExited }) => hasExited)!.restart()
  expect(await queue.result(id)).toBe(2)
})
