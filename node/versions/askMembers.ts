import { defer, first, map, merge, type Observable, type SchedulerLike } from 'rxjs'
import { LATEST_LEVEL } from '../../lib/protocol/additions/levels/levels.ts'
import { fullMembers } from '../../lib/protocol/members.ts'
import type { State } from '../../lib/protocol/state.ts'
import { peerOf } from '../../lib/protocol/comparison/peers.ts'
import type { Millis } from '../../lib/protocol/types.ts'
import type { MemberCode } from '../../lib/types/toolTypes.ts'
import { deadline, polling, type CallContext } from '../comparison/calls.ts'

/** Creates `node.tools.askMembers`. Only new answers count, because a server may have been deployed or rolled back. */
export const askMembers = (
  node: CallContext,
  timeout: Millis,
  scheduler: SchedulerLike,
): Observable<readonly MemberCode[]> =>
  defer(() => {
    const since = scheduler.now()
    const haveAllAnswered = (state: State) => codesIn(state, since).every(({ code }) => code)
    const answered$ = polling(node, scheduler).pipe(first(haveAllAnswered))
    return merge(answered$, deadline(timeout, scheduler)).pipe(
      first(),
      map(() => codesIn(node.state, since)),
    )
  })

const codesIn = (state: State, since: Millis): MemberCode[] =>
  [...fullMembers(state.members)].sort().map((id) => {
    const { config } = state
    if (id === config.id)
      return { id, code: { version: config.machineVersion ?? 0, level: LATEST_LEVEL } }
    const { report } = peerOf(state, id)
    const isNew = report !== undefined && report.askedAt >= since
    return { id, code: isNew ? { version: report.version, level: report.level } : undefined }
  })
