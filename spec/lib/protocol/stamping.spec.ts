import { expect, it } from 'vitest'
import { stampBefore } from '../../../lib/protocol/additions/levels/stamping.ts'
import { stampIn } from '../../../lib/protocol/entries/stamps.ts'
import { namingEntry } from '../../../lib/protocol/entries/naming.ts'
import { append, emptyLog } from '../../../lib/protocol/log.ts'
import { initialState } from '../../../lib/protocol/state.ts'
import { batchOf } from './harness/entries.ts'
import { configOf } from './harness/server.ts'

it('the first stamp is not before the time of entry 1, which a new leader may not have applied', () => {
  const config = configOf('a')
  const seed = '0'.repeat(32)
  const naming = { identity: seed, members: config.members, stamp: { now: 9_000, seed } }
  const log = append(emptyLog(), [namingEntry({ index: 1, term: 1 }, naming)])
  const state = { ...initialState(config), term: 2, log, clock: { now: 5_000, seed } }
  expect(stampIn(stampBefore(state, batchOf(2, 2, ['x']))!)?.now).toBe(9_000)
})
