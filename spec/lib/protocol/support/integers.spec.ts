import { expect, it } from 'vitest'
import {
  MAX_INTEGER,
  readU32,
  readU53,
  readU64,
  writeU32,
  writeU64,
} from '../../../../lib/protocol/support/integers.ts'

it('an integer of 4 bytes uses all of its 32 bits, little endian', () => {
  for (const value of [0, 1, 255, 256, 65_536, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1]) {
    const bytes = new Uint8Array(5)
    writeU32(bytes, 1, value)
    expect(readU32(bytes, 1)).toBe(value)
    expect(new DataView(bytes.buffer).getUint32(1, true)).toBe(value)
  }
})

it('an integer of 8 bytes holds every whole number up to 2^53 - 1, little endian', () => {
  for (const value of [0, 1, 2 ** 32 - 1, 2 ** 32, 2 ** 32 + 7, 2 ** 52, MAX_INTEGER]) {
    const bytes = new Uint8Array(9)
    writeU64(bytes, 1, value)
    expect(readU64(bytes, 1)).toBe(value)
    expect(readU53(bytes, 1)).toBe(value)
    expect(new DataView(bytes.buffer).getBigUint64(1, true)).toBe(BigInt(value))
  }
})

it('an integer from outside that no number holds exactly is read as -1', () => {
  const bytes = new Uint8Array(8)
  new DataView(bytes.buffer).setBigUint64(0, 2n ** 53n, true)
  expect(readU53(bytes, 0)).toBe(-1)
  expect(readU53(new Uint8Array(8).fill(255), 0)).toBe(-1)
})
