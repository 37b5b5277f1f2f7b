import { Observable } from 'rxjs'
import { entriesLeft } from '../../lib/protocol/membership/changes.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { Index, MembershipChange } from '../../lib/protocol/types.ts'
import type { AdminCalls } from './adminCalls.ts'
import { checkMembershipChange } from '../../lib/options/checks.ts'
import type { ChangeProgress } from '../../lib/types/node.ts'

/** Requests the membership change for each subscription, and emits its progress. */
export const observeChange = (
  calls: AdminCalls<MembershipChange, Index>,
  state$: Observable<State>,
  change: MembershipChange,
): Observable<ChangeProgress> =>
  new Observable((subscriber) => {
    checkMembershipChange(change)
    let latest = ''
    const emitIfNew = (state: State): void => {
      const progress = progressOf(state)
      const key = JSON.stringify(progress)
      if (progress === undefined || key === latest) return
      latest = key
      subscriber.next(progress)
    }
    subscriber.add(
      calls.submit(change, {
        done: (index) => {
          subscriber.next({ type: 'done', index })
          subscriber.complete()
        },
        fail: (error) => subscriber.error(error),
      }),
    )
    // If the node fails, `calls` reports it.
    const observer = { next: emitIfNew, error: () => undefined }
    if (!subscriber.closed) subscriber.add(state$.subscribe(observer))
  })

function progressOf(state: State): ChangeProgress | undefined {
  const { role, members } = state
  if (role.type !== 'leader' || role.pendingChange === undefined) return undefined
  if (members.outgoing.length > 0) return { type: 'joint' }
  const left = entriesLeft(state)
  return left > 0 ? { type: 'catchingUp', left } : undefined
}
