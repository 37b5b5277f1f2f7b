import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { makeDirectory } from '../../../kv/cli/directory/files.ts'
import { newDirectory } from '../replica/support.ts'

it('restores at the same time may share a missing parent', async () => {
  const parent = join(newDirectory(), 'data')
  await Promise.all(['a', 'b'].map((id) => makeDirectory(join(parent, id))))
  expect(readdirSync(parent).sort()).toEqual(['a', 'b'])
})
