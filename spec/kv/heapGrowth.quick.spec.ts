import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { growingPercent } from '../../kv/limits/heapGrowth.ts'

const MIB = 2 ** 20

it('a small heap may grow by 64 MiB between two garbage collections', () => {
  expect(growingPercent(16 * MIB, 2048 * MIB)).toBe(400)
})

it('V8 decides how a large heap grows, and any heap under a small limit', () => {
  expect(growingPercent(64 * MIB, 2048 * MIB)).toBe(0)
  expect(growingPercent(16 * MIB, 256 * MIB)).toBe(0)
})

it('this version of V8 has the flag for the growth of the heap', () => {
  expect(String(execFileSync(process.execPath, ['--v8-options']))).toContain(
    '--heap-growing-percent',
  )
})
