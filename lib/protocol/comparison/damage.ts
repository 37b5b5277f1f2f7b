import { peerOf } from './peers.ts'
import type { Audit, Damage, SavedAudit } from './state/audit.ts'
import { update, type Turn } from '../turn.ts'
import { endRepair, loseState, otherFullMembers } from './lostState.ts'
import { ANSWER_MS } from './poll.ts'
import { warn } from './replay.ts'

/** A server with a damaged database answers no reads, and fetches another as if it had lost its own (`lostState.ts`). */

/** Without a first chunk for so long, a database that only its own check has accused is the best there is. */
const GIVE_UP_MS = 60_000

export const setAudit = (turn: Turn, change: Partial<Audit>): Turn =>
  update(turn, { comparison: { audit: { ...turn.state.comparison.audit, ...change } } })

export const saveAudit = (turn: Turn, change: SavedAudit): Turn =>
  setAudit(turn, { saved: { ...turn.state.comparison.audit.saved, ...change } })

export const condemn = (turn: Turn, damage: Damage): Turn =>
  setAudit(saveAudit(turn, { damage }), { runs: [], request: undefined })

/** The check of a copy has found damage in this server's database. */
export function handleFinding(turn: Turn, reason: string): Turn {
  const { finding, saved } = turn.state.comparison.audit
  if (saved.damage !== undefined) return turn
  const canReplace = turn.state.config.machine?.canScan === true && hasOtherDatabase(turn)
  // The same finding again means that the other servers have it too.
  if (finding?.reason === reason || !canReplace) return keep(turn, reason)
  const found = setAudit(turn, { finding: { reason, isKept: false } })
  return condemn(found, { reason, isOutvoted: false })
}

const hasOtherDatabase = ({ state, at }: Turn): boolean =>
  otherFullMembers(state).some((id) => {
    const { report, isLost, askedAt } = peerOf(state, id)
    return report?.isServing === true && isLost !== true && at - askedAt < ANSWER_MS
  })

function keep(turn: Turn, reason: string): Turn {
  const kept = setAudit(saveAudit(turn, { damage: undefined }), {
    finding: { reason, isKept: true },
    replacingSince: undefined,
  })
  const message = `the database is damaged, and no running server has a better one: ${reason}. Backups fail, and new servers get the damage. Restore a backup`
  return warn(kept, 'database-unsound', message)
}

export function replaceIfDamaged(turn: Turn, { reason, isOutvoted }: Damage): Turn {
  const { state, at } = turn
  const { repair, audit } = state.comparison
  const { replacingSince = at } = audit
  if (!isOutvoted && at - replacingSince >= GIVE_UP_MS && !repair?.index)
    return keep(repair ? endRepair(turn, repair) : turn, reason)
  if (repair !== undefined) return turn
  const loss = { at, snapshot: undefined, error: new Error(reason), canRebuild: true }
  return loseState(setAudit(turn, { replacingSince }), { type: 'stateLost', ...loss })
}
