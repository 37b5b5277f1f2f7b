import { asyncScheduler, queueScheduler, VirtualTimeScheduler } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { expect, it } from 'vitest'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { monotonicScheduler } from '../../../lib/support/monotonic.ts'
import { timeOf } from '../../../lib/support/time.ts'

it.each([
  ['the default scheduler', monotonicScheduler, 'system', 'system'],
  ['a scheduler of virtual time', new VirtualTimeScheduler(), 'virtual', 'virtual'],
  ['a virtual clock', new VirtualClock(), 'virtual', 'virtual'],
  ['asyncScheduler', asyncScheduler, 'custom', 'virtual'],
  ['another scheduler', queueScheduler, 'custom', 'custom'],
])('%s has its time outside and inside a marble test', (_, scheduler, outside, inside) => {
  expect(timeOf(scheduler)).toBe(outside)
  expect(new TestScheduler(() => undefined).run(() => timeOf(scheduler))).toBe(inside)
})
