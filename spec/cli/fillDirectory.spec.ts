import { readdirSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { fillDirectory } from '../../cli/directory/restore.ts'
import { newDirectory } from '../extensions/replica/support.ts'

it("a restore takes a directory with an application's dated log, but none with a segment", async () => {
  const data = newDirectory()
  writeFileSync(join(data, '20261230.log'), 'listening\n')
  const fill = (draft: string) => writeFile(join(draft, '00000001.log'), '')
  await fillDirectory(data, fill)
  expect(readdirSync(data).sort()).toEqual(['00000001.log', '20261230.log'])
  await expect(fillDirectory(data, fill)).rejects.toThrow('has the data of a server')
})
