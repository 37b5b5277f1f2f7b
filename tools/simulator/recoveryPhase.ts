import type { NodeId, MembershipChange } from '../../lib/protocol/types.ts'
import type { Request } from './checkers/observation.ts'
import { awaitConvergence, waitUntilComplete, type SimulationContext } from './awaitConvergence.ts'
import { hasFullServerInMajorities, withValidRoles } from './members/witnesses.ts'

/**
 * Second half of every run: all faults have ended, and the cluster has to recover.
 *
 * It checks in turn that
 * - a leader is elected, and a write and a read succeed at each member
 * - all open operations end in time, and all servers have the same state
 * - the leadership can be transferred, and the members changed
 * - the cluster recovers from a restart of the leader without new writes (§8)
 * - the leader then stays the same.
 *
 * Returns what has not happened in time.
 */
export function runRecoveryPhase(context: SimulationContext): readonly string[] {
  const { cluster, recorder } = context
  const stages: readonly (() => readonly string[])[] = [
    () => awaitConvergence(context, (key) => [{ type: 'put', key, value: key }, read(key)]),
    () => transferLeadership(context),
    () => changeMembers(context),
    () => {
      const leader = cluster.server(recorder.leader() ?? '')
      leader?.crash(1)
      leader?.start()
      return awaitConvergence(context, (key) => [read(key)])
    },
    () => expectStableLeader(context),
  ]
  // The stages in between test the protocol alone, and would take most of a short run with durable machines.
  for (const stage of cluster.options.durable === undefined
    ? stages
    : [stages[0]!, stages.at(-1)!]) {
    const missing = stage()
    if (missing.length > 0 || recorder.violations.length > 0) return missing
  }
  return []
}

const read = (key: string): Request => ({ type: 'get', key })

/** Transfers the leadership to another voter. */
function transferLeadership(context: SimulationContext): readonly string[] {
  const { cluster, recorder, admins } = context
  const { voters = [] } = cluster.membership.members ?? {}
  const isCandidate = (id: NodeId): boolean =>
    id !== recorder.leader() && isSound(context, id) && !cluster.witnesses.has(id)
  const candidates = voters.filter(isCandidate)
  const to = candidates[cluster.options.seed % candidates.length]
  if (to === undefined) return []
  return retryUntilAccepted(context, `${to} was not elected after a transfer`, (done) =>
    admins.transfer(to, (leader) => done(leader === to)),
  )
}

/** Adds or removes a server. */
function changeMembers(context: SimulationContext): readonly string[] {
  const { cluster, admins } = context
  const change = possibleChange(context)
  if (!cluster.survives({ change })) return []
  return retryUntilAccepted(context, `${JSON.stringify(change)} was not accepted`, (done) =>
    admins.change(change, (refused) => done(refused === undefined)),
  )
}

function possibleChange(context: SimulationContext): MembershipChange {
  const { servers, membership, options, witnesses } = context.cluster
  const { voters = [] } = membership.members ?? {}
  const outsider = servers.find(({ id }) => !membership.isMember(id) && isSound(context, id))
  const removed = voters[options.seed % voters.length]!
  const added = outsider === undefined ? [] : [outsider.id]
  const joining = withValidRoles({ voters: added }, witnesses)
  const isLeaving = voters.length > 1 && options.seed % 2 === 0
  const changes: readonly MembershipChange[] = [
    ...(isLeaving ? [{ remove: [removed], ...joining }] : []),
    joining,
  ]
  const isAllowed = ({ remove = [] }: MembershipChange): boolean => {
    const left = [...voters, ...added].filter((id) => !remove.includes(id))
    return hasFullServerInMajorities(left, witnesses, () => false)
  }
  return changes.find(isAllowed) ?? {}
}

const isSound = ({ cluster }: SimulationContext, id: NodeId): boolean =>
  cluster.server(id)?.disk.isCorrupt === false

/** Repeats a request until it is accepted. */
function retryUntilAccepted(
  context: SimulationContext,
  failure: string,
  request: (done: (isDone: boolean) => void) => void,
): readonly string[] {
  let isPending = false
  let isAccepted = false
  return waitUntilComplete(context, () => {
    if (isAccepted) return []
    if (!isPending) {
      isPending = true
      request((isDone) => {
        isPending = false
        isAccepted ||= isDone
      })
    }
    return [failure]
  })
}

/** Virtual ms for which the leader has to stay the same. */
const STABLE_MS = 1_000

/** A server with a higher priority may take over first. */
const STABLE_ATTEMPTS = 4

/** Removed servers that still run must not disturb the leader, either. */
export function expectStableLeader({
  cluster,
  recorder,
}: Pick<SimulationContext, 'cluster' | 'recorder'>): readonly string[] {
  for (let i = 0; i < STABLE_ATTEMPTS; i++) {
    const { elections } = recorder
    cluster.clock.runUntil(cluster.clock.now() + STABLE_MS)
    if (recorder.elections === elections && !recorder.isElecting) return []
  }
  return ['the leader changed without a reason']
}
