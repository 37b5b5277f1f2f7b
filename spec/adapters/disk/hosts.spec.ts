import { describe, expect, it } from 'vitest'
import { allBut, runOn } from './host.ts'

describe.runIf(process.platform === 'linux')('a node', () => {
  it('runs within 2 GiB of addresses', async () => {
    expect((await runOn({ gibibytes: 2 }, 'sqlite')).stdout).toContain('ran within')
  })

  it('reserves few addresses, and lets its application survive a full stderr', async () => {
    expect((await runOn({ isStderrFull: true }, 'sqlite')).stdout).toMatch(/ran within \d GiB/)
  })

  it('names the flag of a missing permission', async () => {
    const { stdout } = await runOn({ flags: allBut('--allow-worker') }, 'worker')
    expect(stdout).toContain('start Node.js with --allow-worker')
  })
})
