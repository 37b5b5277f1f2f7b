import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'

const WORKERS = [
  {},
  { execArgv: [] },
  { execArgv: [], env: { NODE_OPTIONS: '--max-old-space-size=64 --max-semi-space-size=2' } },
  {
    execArgv: [],
    env: {},
    resourceLimits: { maxOldGenerationSizeMb: 200, maxYoungGenerationSizeMb: 20 },
  },
]

async function limitsWith(flags: string, variable = '', ...args: string[]): Promise<number[]> {
  const program = compile('spec/lib/support/heapLimitProcess.ts', { rxraft: 'sources' })
  const env = { NODE_OPTIONS: variable, WORKERS: JSON.stringify(WORKERS) }
  const line = [...flags.split(' ').filter(Boolean), program, ...args]
  return JSON.parse((await promisify(execFile)(process.execPath, line, { env })).stdout) as number[]
}

it.each([
  ['--max-old-space-size=128', '', 128],
  ['--max_old_space_size=128 --max_semi_space_size=40', '', 128],
  ['', '--max-old-space-size=128 --max-semi-space-size=3', 128],
  ['--max-old-space-size=128', '--max-old-space-size=96', 128],
  ['--max-heap-size=256 --max-old-space-size=100', '', 100],
  ['--max-heap-size=256 --max-semi-space-size=20', '', 160],
  ['--max-heap-size=256', '', 253],
  ['--max-heap-size=2200', '', parseInt(process.versions.node) < 23 ? 2152 : 2008],
])('with "%s" and NODE_OPTIONS "%s", every thread has %i MiB', async (flags, variable, limit) => {
  expect(await limitsWith(flags, variable)).toEqual(Array(5).fill(limit))
})

it('without a flag for the old space, a thread has its resourceLimits', async () => {
  const [usual] = await limitsWith('')
  // Arguments after the script are not those of Node.js.
  const limits = await limitsWith('--max-semi-space-size=20', '', '--max-old-space-size=64')
  expect(limits).toEqual([usual, usual, usual, usual, 200])
})
