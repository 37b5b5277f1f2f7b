// After an outage of all servers, the first tick and the first firing can reach the log in either order.

import { coordination, type CoordinationCommand } from 'rxraft/coordination'
import { describe, expect, it } from 'vitest'
import { countersOf } from '../../../extensions/coordination/machine/transaction.ts'
import { newSchedule } from '../../../extensions/coordination/newSchedule.ts'
import { value } from './commands.ts'

const machine = coordination.coordination
const EVERY = 10_000
const BACK_AT = 100_000

describe.each([9000, 13_000, 23_000])('with a delay of %i ms and `overlap: skip`', (delay) => {
  it.each([
    ['before the firing', true, 0],
    ['after the firing', false, 0],
    ['before the firing, but has too many timers', true, 500],
  ])('only the latest firing waits if the tick comes %s', (_, isTickFirst, others) => {
    let [state, index] = [machine.initial, 0]
    function apply(command: CoordinationCommand): void {
      state = machine.apply(state, command, { index: ++index, term: 1 })[0]
    }
    function tick(now: number): void {
      const { ticks, timers } = countersOf(state.tables).clock
      apply({ type: 'tick', now, ticks, timers, term: 1, wall: now })
    }
    function fire(due: number, at: number): void {
      const { next, number } = state.tables.storedSchedules.get(['q', 's'])!
      apply({ type: 'advanceSchedules', at, advances: [[next, number, due, due + EVERY, true]] })
    }
    apply({ type: 'upgrade', rules: 5 })
    apply(newSchedule('q', 's', { every: EVERY }, 1, { delay }))
    for (const due of [EVERY, 2 * EVERY]) {
      fire(due, due)
      tick(due)
    }
    for (let i = 0; i < others; i++) apply({ type: 'add', name: 'q', jobs: [{ value, delay: 1 }] })
    tick(2 * EVERY)

    if (isTickFirst) tick(BACK_AT)
    fire(7 * EVERY, BACK_AT)
    for (let i = 0; i < 10; i++) tick(BACK_AT)

    const jobs = state.tables.jobs.scan(['q']).filter(({ firing }) => firing !== undefined)
    expect(jobs).toMatchObject([{ state: 'waiting', firing: { due: 7 * EVERY } }])
  })
})
