import * as comparison from '../../comparison/hooks.ts'
import { appendControl } from './controls.ts'
import { acceptOffer } from '../shortcuts/earlyCommits.ts'
import { answerMembership, noteRemoval } from '../cluster/removal.ts'
import { noteRoom } from '../health/room.ts'
import type { Note } from './notes.ts'
import { acceptWindow } from '../../snapshots/send.ts'
import { noteMissed, noteStuck } from '../health/stuckDisk.ts'
import type { Turn } from '../../turn.ts'
import type { NodeId } from '../../types.ts'
import { isStateless } from '../cluster/witnesses.ts'

/** The rule for each note of a member. */
export function receiveNote(turn: Turn, from: NodeId, note: Note | undefined): Turn {
  if (note?.type === 'counts') return acceptOffer(turn, from)
  if (note?.type === 'window') return acceptWindow(turn, from, note)
  if (note?.type === 'stuck') return noteStuck(turn, from, note)
  if (note?.type === 'missed') return noteMissed(turn, note)
  if (note?.type === 'room') return noteRoom(turn, from, note)
  if (note === undefined || turn.state.config.compares !== true) return turn
  if (note.type === 'membership') return answerMembership(turn, from)
  if (note.type === 'removal') return noteRemoval(turn, note)
  if (isStateless(turn.state)) return turn
  switch (note.type) {
    case 'datagram':
      return turn
    case 'barrier':
    case 'check':
    case 'upgrade':
    case 'mark':
      return appendControl(turn, note)
    case 'seal':
      return comparison.askForVersions(appendControl(turn, note), note.level)
    default:
      return comparison.receiveNote(turn, from, note)
  }
}
