import { setImmediate } from 'node:timers/promises'
import { asyncScheduler } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import type { State } from '../../../lib/protocol/state.ts'
import { HangWatch } from '../../../node/notices/hangWatch.ts'
import { collectGarbage } from '../../support/memory.ts'

const waiting = (): State =>
  ({
    disk: { isLoaded: false },
    pendingSaves: [],
    snapshots: {},
    comparison: {},
    members: { voters: [...'abc'] },
  }) as never

it('the watch keeps no earlier state, whose log a snapshot may have freed', async () => {
  const watch = new HangWatch(() => undefined, 3_600_000, asyncScheduler)
  onTestFinished(() => watch.stop())
  const first = new WeakRef(waiting())
  watch.onState(first.deref()!)
  watch.onState(waiting())
  await setImmediate()
  collectGarbage()
  expect(first.deref()).toBeUndefined()
})
