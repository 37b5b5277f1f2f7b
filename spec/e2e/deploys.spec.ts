import { expect, it } from 'vitest'
import { BUSY_HOST, rollingDeploys } from '../../tools/deploys/run.ts'

it.skipIf(process.platform !== 'linux')(
  'a rolling deploy of the packed package without lasting disks fails no call, and runs no job twice',
  async () => {
    const verdict = await rollingDeploys({ deploys: 1, lengthOf: () => 1_000, options: BUSY_HOST })
    expect(verdict).toMatchObject({ problems: [], replacedPods: 3 })
  },
)
