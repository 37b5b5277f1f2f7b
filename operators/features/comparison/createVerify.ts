import { defer, filter, map, merge, take } from 'rxjs'
import { fullMembers, peerOf } from '../../../lib/comparison/judge.ts'
import { UNHASHED, type StateHash } from '../../../lib/comparison/state.ts'
import { NoState, Timeout } from '../../../lib/errors.ts'
import { isStateless } from '../../../lib/membership/witnesses.ts'
import { leaderOf, type State } from '../../../lib/state.ts'
import type { Index, NodeId } from '../../../lib/types.ts'
import type { RaftNode } from '../../types/node.ts'
import type { EngineSettings } from '../../options/settings.ts'
import { deadline, polling, type CallContext } from './calls.ts'
import type { Verification } from '../../types/comparison.ts'

const DEFAULT_TIMEOUT_MS = 30_000

/** Creates `node.verify`. */
export const createVerify =
  (node: CallContext, { scheduler, random }: EngineSettings): RaftNode<never, never>['verify'] =>
  ({ timeout = DEFAULT_TIMEOUT_MS } = {}) =>
    defer(() => {
      if (isStateless(node.state)) throw new NoState(leaderOf(node.state))
      // The index keeps tickets apart in tests, whose random numbers may be constant.
      const ticket = 1 + (Math.floor(random() * 2 ** 48 + node.state.commitIndex) % 2 ** 48)
      const hashOf = (id: NodeId) => findHash(node.state, id, ticket)
      const own = () => hashOf(node.state.config.id)
      const complete$ = polling(node, scheduler, () => (own() ? undefined : ticket)).pipe(
        filter(({ members }) => own() !== undefined && fullMembers(members).every(hashOf)),
      )
      return merge(deadline(timeout, scheduler), complete$).pipe(
        take(1),
        map(() => {
          const index = own()?.index
          if (index === undefined) throw new Timeout(timeout, 'none')
          return summarize(index, fullMembers(node.state.members), hashOf)
        }),
      )
    })

function findHash(state: State, id: NodeId, ticket: number): StateHash | undefined {
  const { hashes } = id === state.config.id ? state.comparison : peerOf(state, id)
  return hashes.find((hash) => hash.ticket === ticket)
}

function summarize(
  index: Index,
  ids: readonly NodeId[],
  hashOf: (id: NodeId) => StateHash | undefined,
): Verification {
  const byValue = new Map<string, readonly NodeId[]>()
  for (const id of ids) {
    const hash = hashOf(id)
    const value = hash?.index === index ? hash.value : UNHASHED
    byValue.set(value, [...(byValue.get(value) ?? []), id])
  }
  const missing = byValue.get(UNHASHED) ?? []
  byValue.delete(UNHASHED)
  const groups = [...byValue.values()].sort((a, b) => b.length - a.length)
  return { index, isEqual: groups.length === 1 && missing.length === 0, groups, missing }
}
