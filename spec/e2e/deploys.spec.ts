import { expect, it } from 'vitest'
import { rollingDeploys } from '../../tools/deploys/run.ts'

it.skipIf(process.platform !== 'linux')(
  'a rolling deploy of the packed package without lasting disks fails no call, and runs no job twice',
  async () => {
    // A busy host must cause neither elections nor timeouts.
    const options = {
      electionTimeout: [1_000, 2_000],
      proposeTimeout: 45_000,
      queryTimeout: 45_000,
    } as const
    const verdict = await rollingDeploys({ deploys: 1, lengthOf: () => 1_000, options })
    expect(verdict).toMatchObject({ problems: [], replacedPods: 3 })
  },
)
