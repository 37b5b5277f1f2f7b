import { BehaviorSubject, Subject } from 'rxjs'
import { expect, it, vi } from 'vitest'
import { upgradeOnRequest } from '../../../extensions/coordination/server/upgrade.ts'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'

it.each([
  ['a call still waits', 3, 9750, true],
  ['that call was refused', 3, 5000, false],
  ['a command has switched the rules', 4, 0, true],
])(
  'a server asks for the seal of the fourth rules only while it is needed: %s',
  (_, rules, lastAskedAt, isAsking) => {
    const [scheduler, wanted$, sealed$] = [
      new VirtualClock(),
      new Subject<void>(),
      new Subject<void>(),
    ]
    const node = { scheduler, seal: () => sealed$, submit: vi.fn() }
    upgradeOnRequest(node as never, new BehaviorSubject(rules), wanted$, 4).subscribe()
    for (let time = 0; time <= lastAskedAt; time += 250)
      scheduler.schedule(() => wanted$.next(), time)
    scheduler.runUntil(10_000)
    expect(sealed$.observed).toBe(isAsking)
  },
)
