import { NEVER } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import { observeChange } from '../../../node/calls/observeChange.ts'
import { AdminCalls } from '../../../node/calls/adminCalls.ts'

describe('an invalid membership change', () => {
  it.each([
    ['the change', undefined],
    ['the change', null],
    ['voters', { voters: [''] }],
    ['voters', { voters: 'b' }],
    ['learners', { learners: [7] }],
    ['remove', { remove: null }],
    ['addresses', { addresses: { b: 7 } }],
    ['priorities', { priorities: { b: NaN } }],
    ['priorities', { priorities: { b: 101 } }],
    ['priorities', { priorities: [null] }],
  ])(
    'an invalid membership change is refused before it reaches the log: %s in %o',
    (option, plan) => {
      const asked: unknown[] = []
      const orders = new AdminCalls<never, number>((_, what) => {
        asked.push(what)
        return undefined
      })
      const errors: unknown[] = []
      observeChange(orders as never, NEVER, plan as never).subscribe({
        error: (item: unknown) => errors.push(item),
      })
      expect(errors).toMatchObject([{ code: 'config', option }])
      expect(errors[0]).toBeInstanceOf(ConfigError)
      expect(asked).toEqual([])
    },
  )
})
