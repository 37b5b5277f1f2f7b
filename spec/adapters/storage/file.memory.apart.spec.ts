import { expect, it } from 'vitest'
import { file } from '../../../adapters/storage/file.ts'
import { batch, run, save } from '../../../extensions/testing/laws/storage/run.ts'
import { liveBufferBytes } from '../../support/memory.ts'
import { temporaryDirectories } from './directories.ts'

const directory = temporaryDirectories()

it('a log under a light load keeps less than 512 kB of buffers', async () => {
  const before = liveBufferBytes()
  const storage = run(file(directory()), [save(1, 1, 'a', batch(1, 1, ['x']))])
  await storage.acknowledged(1)
  await expect.poll(() => liveBufferBytes() - before).toBeLessThan(512_000)
  storage.stop()
})
