import { expect, it } from 'vitest'
import { compareFingerprints } from '../../../lib/protocol/comparison/fingerprints.ts'
import { judge } from '../../../lib/protocol/comparison/judge.ts'
import { ASK_MS, UNKNOWN_PEER } from '../../../lib/protocol/comparison/state/comparison.ts'
import type { Turn } from '../../../lib/protocol/turn.ts'
import { follower } from './harness/server.ts'

type Values = Readonly<Record<string, string>>

const fingerprintOf = (values: Values) => ({
  index: 8,
  value: JSON.stringify(values),
  components: Object.entries(values),
})

const [USERS, ORDERS] = ['tables::users', 'tables::orders']
const BOTH = { [USERS]: '1', [ORDERS]: '2' }

// In each case, `c` has other orders than this server.
it.each<[string, Values, Values, boolean]>([
  ['the same tables', BOTH, BOTH, true],
  ['only the same orders', BOTH, { [ORDERS]: '2' }, true],
  ['no orders, like this server', { ...BOTH, [ORDERS]: '0' }, { [USERS]: '1' }, true],
  ['only the same users', BOTH, { [USERS]: '1' }, false],
  ['no tables', BOTH, {}, false],
])('a voter gives a majority only for a component that it has: %s', (_, own, b, serves) => {
  const peerWith = (values: Values) => ({
    ...UNKNOWN_PEER,
    fingerprints: compareFingerprints(UNKNOWN_PEER, [fingerprintOf(own)], fingerprintOf(values), 0),
  })
  const peers = new Map([
    ['b', peerWith(b)],
    ['c', peerWith({ ...BOTH, [ORDERS]: '3' })],
  ])
  const { state } = follower()
  const turn = { state: { ...state, comparison: { ...state.comparison, peers } }, at: ASK_MS }
  const { difference } = judge(turn as unknown as Turn).state.comparison
  const expected = { index: 8, kind: 'fingerprint', own: '2', other: '3', peers: ['c'] }
  expect(difference).toEqual(serves ? undefined : { ...expected, isOutvoted: false })
})
