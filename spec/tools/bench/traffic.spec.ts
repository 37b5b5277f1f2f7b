import { expect, it } from 'vitest'
import { isPut, KEYS, keyOf, nameOf, traffics } from '../../../tools/bench/traffic.ts'

it('the traffic covers every kind, number of clients and size, grouped by size', () => {
  const all = traffics({ isQuick: false, clients: [1, 16, 64, 256, 1000], bytes: [64, 4096] })
  expect(new Set(all.map(nameOf)).size).toBe(3 * 5 * 2)
  const sizes = all.map(({ bytes }) => bytes)
  expect(sizes).toEqual([...sizes].sort((a, b) => a - b))
})

it('the traffic of --quick is shorter', () => {
  const all = traffics({ isQuick: true, clients: [7], bytes: [9] })
  expect(all.map(nameOf)).toEqual(['put 9 B, 7 clients', 'get 9 B, 7 clients'])
})

it('a client writes always, never, or in every tenth request', () => {
  const turns = Array.from({ length: 100 }, (_, turn) => turn)
  const puts = (kind: 'put' | 'get' | 'mix') =>
    turns.filter((turn) => isPut({ kind, clients: 1, bytes: 1 }, turn)).length
  expect([puts('put'), puts('get'), puts('mix')]).toEqual([100, 0, 10])
})

it('there are as many key names as keys', () => {
  const names = Array.from({ length: 3 * KEYS }, (_, i) => keyOf(i))
  expect(new Set(names).size).toBe(KEYS)
})
