import { fileURLToPath, pathToFileURL } from 'node:url'
import { expect, it } from 'vitest'
import { released } from '../../tools/rig/released.ts'
import * as today from './versionedMarbles.ts'

const PROGRAM = fileURLToPath(new URL('versionedMarbles.ts', import.meta.url))

it.each(['0.6', '0.7', '0.8'] as const)(
  'a machine with a version has the indexes and the columns of %s in `productionCluster`',
  async (release) => {
    const old = (await import(pathToFileURL(await released(PROGRAM, release)).href)) as typeof today
    expect(today.drawCommits()).toHaveLength(1)
    expect(today.drawCommits()).toEqual(old.drawCommits())
  },
)
