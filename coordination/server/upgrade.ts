import { exhaustMap, filter, retry, take, timer, type Observable } from 'rxjs'
import type { Status } from 'rxraft'
import { RULES } from '../protocol.ts'
import { ignoreError, submitTo, type CoordinationNode } from './node.ts'

/** Milliseconds before another attempt. */
const RETRY_DELAY = 1000

/** Servers of 0.2 name no version. Witnesses apply no commands. */
function isEveryMemberNew({ isCaughtUp, members, versions }: Status): boolean {
  const { voters, outgoing, learners, witnesses } = members
  const isNew = (id: string): boolean => Object.hasOwn(versions, id) || witnesses.includes(id)
  return isCaughtUp && [voters, outgoing, learners].every((ids) => ids.every(isNew))
}

/** Switches the machine to today's rules as soon as every member has them. */
export const upgradeRules = (node: CoordinationNode): Observable<unknown> =>
  ignoreError(node.status$).pipe(
    filter(isEveryMemberNew),
    exhaustMap(() => submitTo(node, { type: 'upgrade', rules: RULES })),
    take(1),
    retry({ delay: () => timer(RETRY_DELAY, node.scheduler) }),
  )
