import { dirname, join } from 'node:path'
import { expect, it } from 'vitest'
import { bundle } from '../../../tools/rig/bundle.ts'
import { Child } from '../../../tools/rig/child.ts'
import { temporaryPath } from '../../adapters/machine/support.ts'

it('a small heap accepts only the schedules that it can fire and restart with, and a larger one accepts more', async () => {
  const folder = dirname(temporaryPath())
  const program = await bundle(new URL('./smallHeap.ts', import.meta.url), folder)
  const thousands: number[] = []
  for (const heap of [64, 64, 128]) {
    const child = new Child(process.execPath, [
      `--max-old-space-size=${heap}`,
      program,
      join(folder, 'data'),
    ])
    expect(await child.exited, child.output()).toMatchObject({ code: 0 })
    expect(child.lines()[1]).toContain('raise --max-old-space-size')
    thousands.push(Math.floor(Number(child.lines()[0]) / 1000))
  }
  expect(thousands).toEqual([5, 5, 11])
})
