import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { Stage } from '../../../adapters/machine/sqlite/files/stage.ts'
import { Waits } from '../../../adapters/machine/sqlite/files/waits.ts'
import { temporaryPath } from './support.ts'

it('a stage has each chunk as it was at the call, and none of an earlier snapshot', async () => {
  const path = temporaryPath()
  const stage = new Stage(new Waits(path))
  const chunk = new Uint8Array(1 << 20)
  for (const values of [
    [9, 9, 9, 9, 9, 9],
    [1, 2, 3, 4, 5],
  ]) {
    for (const [i, value] of values.entries())
      await stage.add(path, chunk.fill(value), i * chunk.length)
  }
  chunk.fill(0)
  await stage.finish()
  const expected = Buffer.concat([1, 2, 3, 4, 5].map((value) => Buffer.alloc(chunk.length, value)))
  expect(readFileSync(path).equals(expected)).toBe(true)
})

it('a stage takes chunks of any size, and a chunk that comes again', async () => {
  const path = temporaryPath()
  const stage = new Stage(new Waits(path))
  const content = randomBytes(9 << 20)
  const parts = [
    [0, 7],
    [7, 5_000_000],
    [4_000_000, 6_291_456],
    [6_291_456, content.length],
  ] as const
  for (const [start, end] of parts) await stage.add(path, content.subarray(start, end), start)
  await stage.finish()
  expect(readFileSync(path).equals(content)).toBe(true)
})

it.runIf(existsSync('/dev/full'))(
  'a stage waits for space, and reports the failed write when the node stops',
  async () => {
    const stop = new AbortController()
    const stage = new Stage(
      new Waits(temporaryPath(), { signal: stop.signal, onShortage: () => stop.abort() }),
    )
    await stage.add('/dev/full', Uint8Array.of(1), 0)
    await expect(stage.finish()).rejects.toHaveProperty('code', 'ENOSPC')
    expect(stop.signal.aborted).toBe(true)
  },
)
