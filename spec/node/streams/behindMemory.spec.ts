import { expect, it } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'
import { startNode } from '../../../tools/rig/child.ts'
import { forTest } from '../../support/forTest.ts'

const HEAP_MIB = 64

it.each([
  { results: 40, rows: 100, letters: 6000 },
  { results: 27, rows: 1, letters: 600_000 },
  { results: 60, rows: 2000, letters: 100 },
])(
  'a consumer that is $results results of $rows rows behind holds less than an eighth of the heap',
  async ({ results, rows, letters }) => {
    const program = compile('spec/node/streams/behindProcess.ts', { rxraft: 'sources' })
    const flags = ['--expose-gc', `--max-old-space-size=${HEAP_MIB}`]
    const child = forTest(startNode([...flags, program, ...[results, rows, letters].map(String)]))
    expect(await child.exited, child.output()).toMatchObject({ code: 0 })
    expect(Number(await child.line(0)) / 2 ** 20).toBeLessThan(HEAP_MIB / 8)
  },
)
