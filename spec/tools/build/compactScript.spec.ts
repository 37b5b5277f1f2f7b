import { expect, it } from 'vitest'
import { compactScript } from '../../../tools/build/compactScript.ts'

it('a script loses its doc comments, and is indented with tabs', () => {
  expect(compactScript('f({\n  /** Why. */\n  a:\n    1\n})')).toBe('f({\n\ta:\n\t\t1\n})')
})

it.each(['`\n  /** a */\n  b`', '`\n  ${1}\n  ${`\n  `}\n  `', '"a\\\n  b"'])(
  'the string %j stays as it is',
  (text) => expect(compactScript(`f(\n  ${text},\n  1)`)).toBe(`f(\n\t${text},\n\t1)`),
)
