import { expect, it } from 'vitest'
import { wordsOf } from '../../kv/ui/keys/words.ts'

it.each([
  ['seat', '5', 'put seat 5 --if-absent'],
  ['-seat', '5', 'put --if-absent -- -seat 5'],
  ['seat', '-5', 'put --if-absent -- seat -5'],
])('the dashboard shows a command that writes %s as %s', (key, value, line) => {
  expect(wordsOf('put', [key, value], ['--if-absent']).join(' ')).toBe(line)
})
