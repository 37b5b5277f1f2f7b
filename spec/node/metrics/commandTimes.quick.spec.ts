import { expect, it } from 'vitest'
import { CommandTimes } from '../../../node/metrics/commandTimes.ts'

it('the times of a server go when it has left', () => {
  const times = new CommandTimes()
  const [stays, leaves] = [times.ackTimeOf('b'), times.ackTimeOf('c')]
  times.keepOnly(['a', 'b'])
  expect(times.ackTimeOf('b')).toBe(stays)
  expect(times.ackTimeOf('c')).not.toBe(leaves)
})
