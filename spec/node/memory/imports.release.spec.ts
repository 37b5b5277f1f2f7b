import { expect, it } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'
import { startNode } from '../../../tools/rig/child.ts'
import { newDirectory } from '../../extensions/replica/support.ts'
import { forTest } from '../../support/forTest.ts'
import type { Kind } from './importProcess.ts'

// The least rows are nine tenths of what release 0.8 accepts.
it.for<[Kind, number, number]>([
  ['one field', 128, 700_000],
  ['three fields', 128, 420_000],
  ['a short text', 128, 320_000],
  ['three fields', 512, 1_800_000],
])(
  'an import of rows with %s into a heap of %i MiB is refused, and its snapshot fits',
  { timeout: 300_000 },
  async ([kind, heap, least]) => {
    const program = compile('spec/node/memory/importProcess.ts', { rxraft: 'sources' })
    const flag = `--max-old-space-size=${heap}`
    const child = forTest(startNode([flag, program, kind, newDirectory()]))
    expect(await child.exited, child.output()).toMatchObject({ code: 0 })
    const { rows, code } = JSON.parse(child.stdout) as { rows: number; code: string }
    expect(code).toBe('no-space')
    expect(rows).toBeGreaterThan(least)
  },
)
