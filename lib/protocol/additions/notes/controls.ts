import { sealedAt } from '../../holds.ts'
import { pack } from '../../batch.ts'
import { encodeBarrier } from '../../entries/barriers.ts'
import { encodeCheck, isCheck } from '../../entries/checks.ts'
import { isBootstrapping } from '../cluster/identity.ts'
import { appendProposal, defersProposals, propose } from '../../leader.ts'
import { hasBatch } from '../../log.ts'
import { encodeMark } from '../../entries/marks.ts'
import { sendNote, type Note, type UpgradeRequest } from './notes.ts'
import { leaderOf } from '../../state.ts'
import { update, type Turn } from '../../turn.ts'
import { maySeal } from '../levels/seal.ts'
import { encodeSeal, encodeUpgrade, isUpgradeTo } from '../../entries/upgrades.ts'

/** A request for a control entry (`entries/`). */
type Control = Extract<Note, { type: 'barrier' | 'check' | 'mark' | 'seal' | 'upgrade' }>

/** Appends the entry here, or asks the leader. The request may get lost or arrive twice. */
export function requestControl(turn: Turn, control: Control): Turn {
  const leader = leaderOf(turn.state)
  return leader === undefined || leader === turn.state.config.id
    ? appendControl(turn, control)
    : sendNote(turn, leader, control)
}

export function appendControl(turn: Turn, control: Control): Turn {
  const { role } = turn.state
  if (role.type !== 'leader') return turn
  if (isBootstrapping(turn.state)) return deferNewConsumer(turn, control)
  const append = (before: Turn, payload: Uint8Array, leader = role): Turn =>
    appendProposal(before, leader, { kind: 'noop', count: 1, bytes: pack([payload]) })[0]
  switch (control.type) {
    case 'barrier':
      return append(turn, encodeBarrier(control.ticket))
    case 'check':
      if (hasBatch(turn.state.log, isCheck, control.after + 1)) return turn
      // The leader's own proposals may wait for this entry, so they do not count as its load.
      return append(turn, encodeCheck(), { ...role, earlyProposals: [] })
    case 'mark':
      return append(turn, encodeMark(control.mark))
    case 'seal': {
      const { level } = control
      const next = maySeal(turn.state, level) ? append(turn, encodeSeal(level)) : turn
      return next === turn ? turn : update(next, sealedAt(turn.state, level))
    }
    case 'upgrade': {
      if (!mayUpgrade(turn, control)) return turn
      // A leader that refuses the seal refuses the upgrade too, because they share a turn.
      const sealed = control.needsSeal ? append(turn, encodeSeal(1)) : turn
      return append(sealed, encodeUpgrade(control.version, control.hashes))
    }
  }
}

/** Callers have tickets from 0 on. */
const NO_TICKET = -1

/** A new consumer begins at its mark, so that waits in line with the first commands. Other requests come again. */
function deferNewConsumer(turn: Turn, control: Control): Turn {
  if (control.type !== 'mark' || !('isNew' in control.mark)) return turn
  const entry = { kind: 'noop', count: 1, bytes: pack([encodeMark(control.mark)]) } as const
  return propose(turn, { type: 'proposed', at: turn.at, ticket: NO_TICKET, ...entry })
}

/** Once, however often the request arrives: a failing migration must not run again and again. */
function mayUpgrade(turn: Turn, { term, version, after }: UpgradeRequest): boolean {
  const { state } = turn
  const { config } = state
  // Older code may have no clock, so the upgrade would lack its time.
  if (term !== state.term || defersProposals(state) || version > (config.machineVersion ?? 0))
    return false
  return !hasBatch(state.log, (batch) => isUpgradeTo(batch, version), after + 1)
}
