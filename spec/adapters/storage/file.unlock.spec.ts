import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { raft } from 'rxraft'
import { file, waitForDirectory } from 'rxraft/storage/file'
import { isHeld } from '../../../adapters/storage/file/lock.ts'

const machine = { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const }

async function started() {
  const parent = mkdtempSync(join(tmpdir(), 'rxraft-'))
  onTestFinished(() => rmSync(parent, { recursive: true }))
  const directory = join(parent, 'a')
  await waitForDirectory(directory)
  const node = raft({ id: 'a', machine, storage: file(directory), proposeTimeout: Infinity })
  node.connect()
  await node.apply(1)
  return { directory, stop: () => node.stop() }
}

it('the directory is free when stop() resolves', async () => {
  const { directory, stop } = await started()
  await stop()
  expect(await isHeld(directory)).not.toBe(true)
})

it('waitForDirectory waits until the node has stopped, or until its timeout', async () => {
  const { directory, stop } = await started()
  let isFree = false
  const free = waitForDirectory(directory, { timeout: Infinity }).then(() => (isFree = true))
  await expect(waitForDirectory(directory, { timeout: 50 })).rejects.toMatchObject({
    name: 'DirectoryLocked',
  })
  expect(isFree).toBe(false)
  await stop()
  expect(await free).toBe(true)
})
