import type { RequestHeader } from '../../../lib/requests/sessions.ts'
import type { CommandResult } from '../../machines/common/sessions.ts'
import type { RaftNode } from '../../types/node.ts'
import { validateRequestId } from './createPropose.ts'
import { notifyCommit, notifyResult } from './notifyObservers.ts'
import type { Ordering } from './ordering.ts'
import type { Proposals } from './proposals.ts'

/** Creates `node.submit`. If this server has applied the request already, the observer gets the result at once. */
export const createSubmit =
  <C, R>(
    proposals: Pick<Proposals<C, R>, 'submit' | 'request'>,
    orderings: Readonly<Record<'ordered' | 'forwarded', Pick<Ordering<C, R>, 'submit'>>>,
    find: (request: RequestHeader) => CommandResult | undefined,
  ): RaftNode<C, R>['submit'] =>
  (command, observer, options) => {
    const { request: givenId, encoded, ordered, forward } = options ?? {}
    const request = givenId && validateRequestId(givenId)
    const known = request && find(request)
    if (known !== undefined) {
      notifyCommit(observer, known.index, known.term)
      notifyResult(observer, known, known.index)
    } else if (ordered === true) {
      const ordering = forward === true ? orderings.forwarded : orderings.ordered
      ordering.submit(command, observer, encoded, request)
    } else if (request === undefined) proposals.submit(command, observer, encoded)
    else proposals.request(command, request, observer, encoded)
  }
