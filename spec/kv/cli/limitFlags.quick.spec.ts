import { expect, it } from 'vitest'
import { limitOptions } from '../../../kv/cli/serve/limitFlags.ts'

const parse = (text: string): unknown => limitOptions()[0]!.parseArg!(text, undefined)

it.each([
  ['100000000', 1e8],
  ['500MB', 5e8],
  ['1.5 gb', 1.5e9],
  ['2G', 2e9],
  ['512Mi', 2 ** 29],
  ['1TiB', 2 ** 40],
])('a limit of %s is %d bytes', (text, bytes) => {
  expect(parse(text)).toBe(bytes)
})

it.each([
  ['512', 'is 512 bytes: expected at least 64MB'],
  ['1,5GB', 'should be a size'],
  ['-1GB', 'should be a size'],
])('a limit of %s is refused', (text, reason) => {
  expect(() => parse(text)).toThrow(reason)
})
