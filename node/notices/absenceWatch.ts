import { serversOf } from '../../lib/protocol/members.ts'
import type { Notice } from '../../lib/protocol/storage.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Millis, NodeId } from '../../lib/protocol/types.ts'
import type { Peer } from '../../lib/types/toolTypes.ts'

/** A restart takes less than this. */
const ABSENCE_MS = 15_000

const LOSSES = ['peer-disconnected', 'peer-unreachable']

interface Absence {
  readonly since: Millis
  readonly cause: string
  readonly isReported: boolean
}

/**
 * Warns once of each member that stays without a connection for longer than a restart takes. It needs no timer: a
 * server with peers makes steps all the time.
 */
export function absenceWatch(
  warn: (notice: Notice) => void,
  peerOf: (id: NodeId) => Peer,
): (step: Pick<Step, 'at' | 'state' | 'events'>) => void {
  const absences = new Map<NodeId, Absence>()
  return ({ at, state, events }) => {
    for (const event of events) {
      if (event.type !== 'notice' || event.peer === undefined) continue
      const { code, peer, message: cause } = event
      if (code === 'peer-connected') absences.delete(peer)
      else if (LOSSES.includes(code))
        absences.set(peer, { since: at, isReported: false, ...absences.get(peer), cause })
    }
    if (absences.size === 0 || !state.disk.isLoaded) return
    const members = serversOf(state.members)
    for (const [peer, absence] of absences) {
      const isLong = at - absence.since >= ABSENCE_MS
      // A transport of the application may never report a new connection, so messages count too.
      const isBack = isLong && peerOf(peer).sinceMessage < ABSENCE_MS / 2
      if (isBack || !members.includes(peer)) absences.delete(peer)
      else if (isLong && !absence.isReported) {
        absences.set(peer, { ...absence, isReported: true })
        warn(absent(peer, absence))
      }
    }
  }
}

const absent = (peer: NodeId, { cause }: Absence): Notice => ({
  type: 'notice',
  source: 'engine',
  code: 'peer-unreachable',
  level: 'warn',
  peer,
  message: `no connection with ${peer} for ${ABSENCE_MS / 1000} s (${cause}). Start that server, or check the network to it`,
})
