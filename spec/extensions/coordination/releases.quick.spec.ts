import { NEVER, noop, Subject, VirtualTimeScheduler } from 'rxjs'
import { expect, it } from 'vitest'
import { ClaimSession } from '../../../extensions/coordination/client/session.ts'
import type { Command } from '../../../extensions/coordination/protocol.ts'

it('a session releases a lock again only after its first release has failed', () => {
  const sent: { type: string; result$: Subject<unknown> }[] = []
  const link = {
    scheduler: new VirtualTimeScheduler(),
    allows: () => true,
    presence: { process: 'p', requests: 0, requests$: NEVER },
    onStop: noop,
    deliver({ type }: Command) {
      const result$ = new Subject<unknown>()
      sent.push({ type, result$ })
      return result$
    },
  }
  const session = new ClaimSession(link as never, { label: 'a', grace: 0 })
  const releases = () => sent.filter(({ type }) => type === 'release')
  function renewTwice(): void {
    for (let i = 0; i < 2; i++) {
      session.renew()
      sent.at(-1)!.result$.next({ held: [1, 2], waiting: [] })
    }
  }
  for (const fence of [1, 2])
    session.track(fence, true, { sentAt: 0, timeout: 30_000 }, { start: noop, lose: noop })

  // The release waits for its retry, as after a check that has failed.
  session.releaseHeld(1).subscribe({ error: noop })
  renewTwice()
  expect(releases()).toHaveLength(1)
  releases()[0]!.result$.error(new Error('refused'))
  renewTwice()
  expect(releases()).toHaveLength(2)
})
