import { isVoter, promote, remove as leave, waitForVote } from '../changeMembers.ts'
import type { Fleet } from '../fleet.ts'
import type { Server } from '../server.ts'
import type { Fault, StopFault } from './fault.ts'

/** Longest time for a removed server to stop by itself. */
const MAX_STOP_DELAY_MS = 3_000

const noEffect: StopFault = () => 0

/** Counts the servers that vote when the fault ends. The run goes on waiting for the others. */
const voters =
  (fleet: Fleet, servers: readonly Server[]): StopFault =>
  () =>
    servers.filter((server) => isVoter(fleet, server)).length

/** Adds a server with a new id and an empty disk. Effects: servers that vote in time. */
export const join: Fault = ({ fleet }) => {
  const server = fleet.addServer()
  if (server === undefined) return noEffect
  void fleet.track(waitForVote(fleet, server))
  return voters(fleet, [server])
}

/** Adds a server as a learner, and promotes it later. Effects: servers that vote in time. */
export const learner: Fault = ({ fleet }) => {
  const server = fleet.addServer('--learner')
  if (server === undefined) return noEffect
  void fleet.track(promote(fleet, server))
  return voters(fleet, [server])
}

/** Removes servers, which may keep running for a while. Effects: servers removed in time. */
export const remove: Fault = ({ fleet, victims, strength }) => {
  const leaving = victims.filter((server) => fleet.markLeaving(server))
  for (const server of leaving) void fleet.track(leave(fleet, server, strength * MAX_STOP_DELAY_MS))
  return () => leaving.filter(({ id }) => fleet.memberships.roleOf(id) === 'removed').length
}

/** Adds a server and removes an old one, which runs or is down for good. Effects: servers replaced in time. */
export const replace: Fault = async ({ fleet, victims, strength }) => {
  const old = victims[0]!
  const added = isVoter(fleet, old) ? fleet.addServer() : undefined
  if (added === undefined) return noEffect
  const isDead = strength < 0.5
  const release = isDead ? old.hold() : () => undefined
  if (isDead) await old.kill()
  const replaced = async (): Promise<void> => {
    await waitForVote(fleet, added)
    if (fleet.markLeaving(old)) await leave(fleet, old, strength * MAX_STOP_DELAY_MS)
    else release()
  }
  void fleet.track(replaced())
  return () => (fleet.memberships.roleOf(old.id) === 'removed' ? 1 : 0)
}

/**
 * Removes a server, then adds it again at the same address with an empty disk and a new id. Effects:
 * servers that vote again in time.
 */
export const rejoin: Fault = ({ fleet, victims }) => {
  const old = victims[0]!
  if (!fleet.markLeaving(old)) return noEffect
  let added: Server | undefined
  const again = async (): Promise<void> => {
    await leave(fleet, old, 0)
    added = fleet.addServer()
    if (added !== undefined) await waitForVote(fleet, added)
  }
  void fleet.track(again())
  return () => (added !== undefined && isVoter(fleet, added) ? 1 : 0)
}
