import { fileURLToPath, pathToFileURL } from 'node:url'
import { expect, it } from 'vitest'
import { released } from '../../tools/rig/released.ts'
import * as today from './versionedMarbles.ts'

const PROGRAM = fileURLToPath(new URL('versionedMarbles.ts', import.meta.url))

it('a machine with a version has the indexes and the columns of 0.6 in `productionCluster`', async () => {
  const old = (await import(pathToFileURL(await released(PROGRAM, '0.6')).href)) as typeof today
  expect(today.drawCommits()).toHaveLength(1)
  expect(today.drawCommits()).toEqual(old.drawCommits())
})
