import { expect, it } from 'vitest'
import { isGood, spareServers } from '../../../node/metrics/spareServers.ts'

const spare = (voters: string, good: string, witnesses = '', outgoing = ''): number =>
  spareServers({ voters: [...voters], outgoing: [...outgoing], witnesses: [...witnesses] }, (id) =>
    good.includes(id),
  )

it.each([
  ['one server', spare('a', 'a'), 0],
  ['two servers', spare('ab', 'ab'), 0],
  ['three servers', spare('abc', 'abc'), 1],
  ['three servers, one down', spare('abc', 'ab'), 0],
  ['three servers, two down', spare('abc', 'a'), 0],
  ['five servers', spare('abcde', 'abcde'), 2],
  ['two servers and a witness', spare('abw', 'abw', 'w'), 1],
  ['one of two servers, and the witness', spare('abw', 'aw', 'w'), 0],
  ['three servers and two witnesses: any two may fail', spare('abcwx', 'abcwx', 'wx'), 2],
  ['two of the three servers, and two witnesses', spare('abcwx', 'abwx', 'wx'), 1],
  ['a change from three servers to five', spare('abcde', 'abcde', '', 'abc'), 1],
  ['a change, and the old voters lack one', spare('abd', 'abd', '', 'abc'), 0],
])('servers to spare: %s', (_, found, expected) => {
  expect(found).toBe(expected)
})

it('a server is good if it answers, is at most 1 s behind, and has room', () => {
  const fine = { isAnswering: true, behind: 1_000, isFull: false }
  expect(isGood(fine)).toBe(true)
  expect(isGood({ ...fine, isAnswering: false })).toBe(false)
  expect(isGood({ ...fine, behind: 1_001 })).toBe(false)
  expect(isGood({ ...fine, isFull: true })).toBe(false)
})
