import type { Profile } from './profile.ts'
import type { ReplicaState } from './state.ts'
import { foundProfiles } from './survey.ts'
import { isMember } from './view.ts'

/**
 * Whether a profile counts: rule 14 of docs/internals/replicas.md. Addresses are reused, so a replica of another
 * deployment with the same secret may probe this one, or answer where a member was.
 */
export function isInside(state: ReplicaState, other: Profile): boolean {
  const { view, saved } = state
  const found = foundProfiles(state)
  if (found.some(({ incarnation }) => incarnation === other.incarnation)) return true
  if (view.identity !== undefined && other.joins !== undefined) return other.joins === view.identity
  if (isMember(view, other.id)) return true
  if (view.identity !== undefined) return false
  // A partial lookup may lack the leader or the initiator.
  return (
    found.some(({ identity }) => identity !== undefined && identity === other.joins) ||
    [saved, ...found].some(({ reservation }) => reservation?.initiator === other.id)
  )
}
