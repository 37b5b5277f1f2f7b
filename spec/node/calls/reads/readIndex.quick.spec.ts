import { expect, it } from 'vitest'
import { bank, collect } from '../../streams/support.ts'

it('readIndex with atLeast emits no lower index', () => {
  const { servers, a, write, pass } = bank()
  write([1])
  const atLeast = a.history(1).at(-1)!.index + 1
  const seen = collect(servers.node('b').readIndex({ consistency: { atLeast } }))
  write([2])
  pass()
  expect(seen).toEqual([atLeast])
})
