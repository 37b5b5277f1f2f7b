import { Observable, type OperatorFunction, type SchedulerLike } from 'rxjs'
import type { Event } from '../../lib/protocol/events.ts'
import { isSameList, serversOf } from '../../lib/protocol/members.ts'
import { showCluster } from '../../lib/protocol/entries/naming.ts'
import { leaderOf, type ClusterState, type State } from '../../lib/protocol/state.ts'
import type { Notice } from '../../lib/protocol/storage.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import { monotonicScheduler } from '../../lib/support/monotonic.ts'

/**
 * Emits notices about the identity of the cluster: the identity is confirmed, a peer belongs to another cluster, or the
 * log overrides the option `members`.
 *
 * ```
 * steps     --s---t---u---     t has confirmed the identity
 * notices   ------x-------
 * ```
 *
 * Completes and errors with the steps.
 */
export function identityNotices(
  scheduler: SchedulerLike = monotonicScheduler,
): OperatorFunction<Step, Event> {
  return (steps) =>
    new Observable((subscriber) => {
      // Not the whole state, whose log must not outlive its compaction.
      let before: ClusterState | undefined
      return steps.subscribe({
        next: ({ state }) => {
          if (!state.disk.isLoaded) return
          const notices = noticesOf(before, state)
          before = state.cluster
          for (const notice of notices) subscriber.next({ ...notice, at: scheduler.now() })
        },
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      })
    })
}

function noticesOf(before: ClusterState | undefined, state: State): readonly Notice[] {
  if (before === undefined) return optionNotices(state)
  if (
    before.identity === state.cluster.identity &&
    before.otherClusters === state.cluster.otherClusters
  )
    return []
  const isNew = state.cluster.identity.isConfirmed && !before.identity.isConfirmed
  const otherClusters = [...state.cluster.otherClusters].filter(
    ([peer, id]) => before.otherClusters.get(peer) !== id,
  )
  return [
    ...(isNew ? [confirmedNotice(state)] : []),
    ...otherClusters.map(([peer, id]) => otherClusterNotice(state, peer, id)),
  ]
}

const notice = (code: string, message: string, peer?: string): Notice => ({
  type: 'notice',
  source: 'engine',
  code,
  message,
  ...(peer !== undefined && { peer }),
})

function confirmedNotice(state: State): Notice {
  const { identity, namingIndex, initialMembers } = state.cluster
  const cluster = showCluster(identity.id)
  if (namingIndex === 1) {
    const names = serversOf(initialMembers).join(', ')
    return notice('cluster-bootstrapped', `${cluster} was bootstrapped with ${names}`)
  }
  if (namingIndex > 1) {
    return notice('cluster-identified', `${cluster} has its identity in the log from here on`)
  }
  const leader = leaderOf(state) ?? 'another server'
  return notice('cluster-joined', `${state.config.id} belongs to ${cluster}, which ${leader} leads`)
}

const otherClusterNotice = ({ cluster, config }: State, peer: string, id: string): Notice =>
  notice(
    'other-cluster',
    `${peer} belongs to ${showCluster(id)}, and ${config.id} to ${showCluster(cluster.identity.id)}: they ignore each other. ` +
      'To make them one cluster, keep one of the two, empty the directories of the other, and let its servers join. ' +
      `Servers that bootstrap a cluster together need the same \`members\`, such as ['${config.id}', '${peer}']`,
    peer,
  )

/** After the first start the log says who the members are, and the option has no effect. */
function optionNotices({ config, members, cluster, log }: State): readonly Notice[] {
  const named = serversOf(config.members)
  const present = serversOf(members)
  const isKnown = [members, cluster.initialMembers].some((known) =>
    isSameList(serversOf(known), named),
  )
  if (named.length === 0 || log.lastIndex === 0 || isKnown) return []
  const missing = named.filter((id) => !present.includes(id))
  const remedy = missing.length === 0 ? '' : `. To add ${missing.join(', ')}, change the members`
  const message =
    `the option \`members\` has no effect: it names ${named.join(', ')}, ` +
    `but the members in the log are ${present.join(', ')}${remedy}`
  return [notice('members-ignored', message)]
}
