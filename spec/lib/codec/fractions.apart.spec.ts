// A new process, because what V8 has seen at a line of code decides how it optimizes that.
import { setFlagsFromString } from 'node:v8'
import { runInThisContext } from 'node:vm'
import { expect, it } from 'vitest'
import { encode } from '../../../lib/codec/encode.ts'
import { encodeLongPiece, encodePiece } from '../../../lib/codec/statePieces.ts'

setFlagsFromString('--allow-natives-syntax')
const isCompact = runInThisContext('(items) => %HasDoubleElements(items)') as (
  it: object,
) => boolean

const NO_ROOM = { heap: -1, container: -1, heapLimit: 2 ** 30 }

it.each<[string, (state: unknown) => unknown]>([
  ['a snapshot', (state) => [...encodePiece(state)]],
  ['a snapshot without room', (state) => [...encodeLongPiece(state, () => NO_ROOM)]],
  ['an answer to a client', (state) => encode(state, 'message', 'the answer')],
])('%s leaves arrays of fractions at 8 bytes a number', (_, use) => {
  const fractions = new Float64Array(30_000).map((_, i) => i + 0.5)
  const state = Array.from({ length: 30 }, () => [...fractions].map((it) => it + 1))
  expect(state.every(isCompact)).toBe(true)
  for (let i = 0; i < 2; i++) use(state)
  expect(state.filter((it) => !isCompact(it)).length).toBe(0)
})
