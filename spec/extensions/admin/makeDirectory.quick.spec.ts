import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { poolFileSystem } from '../../../adapters/disk/fileSystem.ts'
import { makeDirectory } from '../../../adapters/disk/publish.ts'
import { newDirectory } from '../replica/support.ts'

it('restores at the same time may share a missing parent', async () => {
  const parent = join(newDirectory(), 'data')
  await Promise.all(['a', 'b'].map((id) => makeDirectory(poolFileSystem, join(parent, id))))
  expect(readdirSync(parent).sort()).toEqual(['a', 'b'])
})
