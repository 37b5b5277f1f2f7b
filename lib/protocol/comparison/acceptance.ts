import type { State } from '../state.ts'
import { peerOf } from './peers.ts'
import type { Doubt } from './state/replay.ts'
import type { Index } from '../types.ts'
import { servingPeers } from './poll.ts'

/** `acceptLossUpTo` covers the entries that it names. Its first start also covers what the others have applied meanwhile. */
export function isAccepted(state: State, index: Index): boolean {
  const [named, { accepted }] = [state.config.lastAcceptedLoss ?? 0, state.comparison.replay]
  const isFirst =
    accepted === undefined
      ? servingPeers(state).some((id) => peerOf(state, id).report!.accepted !== named)
      : accepted !== named
  return index <= named || (named > 0 && isFirst)
}

/** A later command is covered only if it is of the kind for which the server has stopped. */
export const isLossAccepted = (state: State, { index, type, isLacking = false }: Doubt): boolean =>
  (state.comparison.replay.lostTypes?.includes(type) ?? isLacking) && isAccepted(state, index)
