import { expect, it } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'
import { startNode } from '../../../tools/rig/child.ts'
import { newDirectory } from '../../extensions/replica/support.ts'
import { forTest } from '../../support/forTest.ts'
import type { Kind } from './importProcess.ts'

async function run(flags: readonly string[], kind: Kind, ...args: string[]): Promise<string> {
  const program = compile('spec/node/memory/importProcess.ts', { rxraft: 'sources' })
  const child = forTest(startNode([...flags, program, kind, ...args]))
  expect(await child.exited, child.output()).toMatchObject({ code: 0 })
  return child.stdout
}

// The least rows are about nine tenths of what fits into three quarters of the heap.
it.for<[Kind, number, number]>([
  ['one field', 128, 580_000],
  ['three fields', 128, 350_000],
  ['a short text', 128, 265_000],
  ['three fields', 512, 1_500_000],
])(
  'an import of rows with %s into a heap of %i MiB is refused, and its snapshot fits',
  { timeout: 300_000 },
  async ([kind, heap, least]) => {
    const output = await run([`--max-old-space-size=${heap}`], kind, newDirectory())
    const { rows, code } = JSON.parse(output) as { rows: number; code: string }
    expect(code).toBe('no-space')
    expect(rows).toBeGreaterThan(least)
  },
)

it('a restore of one piece into 88 % of the heap shrinks the young generation', async () => {
  const directory = newDirectory()
  await run(['--max-old-space-size=512'], 'a fraction', directory, '13200000')
  const trace = await run(['--max-old-space-size=128', '--trace-gc'], 'a fraction', directory, '0')
  expect(trace).toContain('low memory notification')
}, 300_000)
