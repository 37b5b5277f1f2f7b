import { setImmediate } from 'node:timers/promises'
import { Subject } from 'rxjs'
import { expect, it } from 'vitest'
import { elections } from '../../../../extensions/admin/overview/recording/elections.ts'
import type { Step } from '../../../../lib/protocol/turn.ts'
import { stepWith } from '../../../operators/support.ts'
import { collectGarbage } from '../../../support/memory.ts'

it('recording elections keeps no step, whose log would outlive a compaction', async () => {
  const step$ = new Subject<Step>()
  const recording = step$.pipe(elections(() => 0)).subscribe()
  const step = new WeakRef(stepWith({}))
  const emit = (): void => step$.next(step.deref()!)
  emit()
  const isKept = async (): Promise<boolean> => {
    await setImmediate()
    collectGarbage()
    return step.deref() !== undefined
  }
  await expect.poll(isKept).toBe(false)
  recording.unsubscribe()
})
