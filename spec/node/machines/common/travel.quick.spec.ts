import { expect, it } from 'vitest'
import { noFacts } from '../../../../node/machines/common/facts.ts'
import { restoreFacts } from '../../../../node/machines/common/travel.ts'

it.each([
  ['of its last stamp', 5_000, 4_000, 5_000],
  ['of its origin, if the backup has no stamp', undefined, 4_000, 4_000],
  ['of no clock, if the backup has neither', undefined, undefined, undefined],
])('a restored cluster begins at the time %s', (_, stamped, now, expected) => {
  const facts = noFacts()
  if (stamped !== undefined) facts.stamp = [3, { now: stamped, seed: 'a' }]
  const origin = { index: 7, machineVersion: 0, consumers: [], now }
  expect(restoreFacts(facts, origin, 8).stamp?.[1].now).toBe(expected)
})
