import { otherFullMembers } from '../../../lib/protocol/comparison/lostState.ts'
import { restart } from '../../../lib/protocol/restart.ts'
import { initialState } from '../../../lib/protocol/state.ts'
import type { Loaded } from '../../../lib/protocol/storage.ts'
import { startTurn } from '../../../lib/protocol/turn.ts'
import type { ProtocolConfig } from '../../../lib/protocol/types.ts'

/** Whether the cause of an error is a damaged database. */
export const isDamage = (error: unknown): error is Error =>
  (error as { cause?: { code?: unknown } }).cause?.code === 'database-damaged'

/** The innermost cause. The errors around it have advice for a database that stays in its place. */
export const findingIn = (error: Error): Error =>
  error.cause instanceof Error ? findingIn(error.cause) : error

/** Whether this log or another member can fill an empty database. Otherwise a damaged one is the best there is. */
export function canReplace(protocol: ProtocolConfig, loaded: Loaded): boolean {
  const { state } = restart(startTurn(initialState(protocol)), { ...loaded, at: 0 })
  const { base, lastIndex } = state.log
  return lastIndex > 0 && (base.index === 0 || otherFullMembers(state).length > 0)
}
