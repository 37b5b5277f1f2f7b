import type { State } from '../state.ts'
import type { NodeId } from '../types.ts'
import { manifestsOf } from './votes.ts'

/**
 * Names a part without `since` that the peer lacks, if nothing keeps its commands away from that peer. Only a machine
 * with named commands or with `since` tells the others what it lacks (`commandLists.ts`).
 */
export function findUnguardedPart(state: State, id: NodeId): string | undefined {
  const [own, peer] = manifestsOf(state, id)
  const old = peer?.partNames
  if (old === undefined) return undefined
  const list = state.config.machine?.commands
  const isOld = (name: string): boolean => old.includes(name)
  const parts = new Map(list?.parts)
  const hasOldRules = [...parts].some(([name, it]) => isOld(name) && (it.types ?? it.since))
  // A plain main part has no `types`, and takes any command.
  if (list?.types !== undefined && (list.types.length > 0 || hasOldRules)) return undefined
  return own?.partNames?.find((name) => !isOld(name) && !parts.get(name)?.since)
}
