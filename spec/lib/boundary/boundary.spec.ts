import { VirtualTimeScheduler } from 'rxjs'
import { expect, it } from 'vitest'
import { Boundary } from '../../../lib/boundary/boundary.ts'
import { uncaughtDuring } from '../../operators/support.ts'

it('the exported boundary has the members of release 0.7', async () => {
  const scheduler = new VirtualTimeScheduler()
  const boundary = new Boundary({ scheduler })
  await new Promise<void>((resolve) => (boundary.afterRefusals(resolve), scheduler.flush()))
  const cause = new Error('a failure')
  expect(await uncaughtDuring(() => boundary.throwUnlessHandled(cause, false))).toEqual([cause])
})
