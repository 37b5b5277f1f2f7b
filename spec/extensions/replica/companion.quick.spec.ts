import { NEVER, noop } from 'rxjs'
import { expect, it } from 'vitest'
import type { Companion } from '../../../extensions/replica/loop.ts'
import { Fleet, hasNoticed } from '../../../tools/sim/replicas/fleet.ts'

it('the supervisor knows of a leave while a save holds the state back, and so begins no second one', async () => {
  const fleet = new Fleet(1)
  let isLeaving = (): unknown => undefined
  let inState: unknown
  const companion: Companion = (state$, _, given) => {
    isLeaving = given
    state$.subscribe(({ leaving }) => (inState = leaving))
    return NEVER
  }
  const host = fleet.create()
  host.refuses = ({ belongsTo }) => belongsTo !== undefined
  fleet.start(host, { isSameHost: true, bootstrap: 1, companion })
  await fleet.until('a save waits', () => hasNoticed(host, 'no-space'))
  expect(isLeaving()).toBe(false)
  host.node!.leave().catch(noop)
  expect([isLeaving(), inState]).toEqual([true, undefined])
  fleet.kill(host)
})
