import { readdirSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { expectNoLoss, useApplication } from '../e2e/runtimes/cases.ts'
import { runToEnd, windowsNode } from './wine.ts'

const cwd = useApplication()

const STORAGE = 'spec/adapters/storage'

/** Wine 8 lets two processes hold one named pipe, which is the lock. The other specs left out need native packages. */
const LEFT_OUT = /^file\.lock\.|^failures\.|\.slow\./

const SPECS = readdirSync(STORAGE).filter(
  (name) => name.endsWith('.spec.ts') && !LEFT_OUT.test(name),
)

describe.runIf(process.platform === 'linux' && process.arch === 'x64')('under wine', () => {
  it('three replicas lose nothing when they are killed, and stop on Ctrl-C', async () => {
    const node = await windowsNode()
    await expectNoLoss(cwd, [node, node, node], { secret: crypto.randomUUID() })
  })

  it.each(SPECS)('%s passes', async (name) => {
    const node = await windowsNode()
    const runner = ['--experimental-transform-types', '--no-warnings', 'spec/release/runSpecs.js']
    const output = await runToEnd({
      ...node,
      args: [...node.args, ...runner, `${STORAGE}/${name}`],
    })
    expect(output).toMatch(/^(?!0 passed, 0 skipped)\d+ passed, \d+ skipped, 0 failed/m)
  })
})
