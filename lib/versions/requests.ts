import { pack } from '../batch.ts'
import { appendProposal, defersProposals } from '../leader.ts'
import { read } from '../log.ts'
import { sendNote, type UpgradeRequest } from '../notes.ts'
import { leaderOf } from '../state.ts'
import type { Turn } from '../turn.ts'
import { encodeUpgrade, isUpgradeTo, SEAL, type WantedUpgrade } from './upgrades.ts'

/** A server that does not lead asks its leader for an upgrade. The request may get lost. */
export function requestUpgrade(turn: Turn, upgrade: WantedUpgrade): Turn {
  const { config, term } = turn.state
  const leader = leaderOf(turn.state)
  if (leader === undefined || leader === config.id) return turn
  return sendNote(turn, leader, { type: 'upgrade', term, ...upgrade })
}

/** Appends the upgrade once, however often the request arrives: a failing migration must not run again and again. */
export function appendUpgrade(turn: Turn, request: UpgradeRequest): Turn {
  const { role, term, log, config } = turn.state
  const { version, hashes, needsSeal, after } = request
  if (role.type !== 'leader' || request.term !== term || defersProposals(turn.state)) return turn
  // Older code may have no clock, so the upgrade would lack its time.
  if (version > (config.machineVersion ?? 0)) return turn
  const later = read(log, Math.max(after, log.base.index) + 1, log.lastIndex)
  if (later.some((batch) => isUpgradeTo(batch, version))) return turn
  const append = (before: Turn, payload: Uint8Array): Turn =>
    appendProposal(before, role, { kind: 'noop', count: 1, bytes: pack([payload]) })[0]
  // A leader that refuses the seal refuses the upgrade too, because they share a turn.
  const sealed = needsSeal ? append(turn, encodeUpgrade(SEAL)) : turn
  return append(sealed, encodeUpgrade(version, hashes))
}
