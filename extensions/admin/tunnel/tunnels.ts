import type { Duplex } from 'node:stream'
import { asapScheduler, filter, finalize, map, observeOn, type Observable } from 'rxjs'
import type { Datagram, NodeId, NodeTools } from 'rxraft'
import { decodeFrame, encodeFrame, type Frame } from './frames.ts'
import { Tunnel } from './tunnel.ts'

/** Opens a connection to the HTTP API of a member, through the transport of the node. */
export type OpenTunnel = (to: NodeId) => Duplex

/** The header in which a member names the role of the client whose request it relays. */
export const CALLER_ROLE = 'rxraft-caller-role'

/** With this many tunnels, a server accepts no more. */
const MAX_TUNNELS = 256

export interface Tunnels {
  readonly open: OpenTunnel
  /** Emits the tunnels that members open. All tunnels work only while this has its one subscriber. */
  readonly accepted$: Observable<Duplex>
}

/** Connects servers whose HTTP addresses nobody knows. The transport authenticates them. */
export function createTunnels(
  tools: Pick<NodeTools, 'send' | 'received$'>,
  isMember: (id: NodeId) => boolean,
): Tunnels {
  const all = new Set<Tunnel>()
  const open = (peer: NodeId, other?: number): Tunnel => {
    const tunnel = new Tunnel(peer, (frame) => tools.send(peer, encodeFrame(frame)), other)
    all.add(tunnel)
    return tunnel.on('close', () => all.delete(tunnel))
  }
  const receive = ({ from, bytes }: Datagram): Tunnel | undefined => {
    const frame = decodeFrame(bytes)
    if (frame === undefined) return undefined
    const known = [...all].find((tunnel) => tunnel.peer === from && isFor(tunnel, frame))
    if (known !== undefined) return void known.onFrame(frame)
    const isWelcome = frame.type === 'open' && all.size < MAX_TUNNELS && isMember(from)
    return isWelcome ? open(from, frame.source) : undefined
  }
  const accepted$ = tools.received$.pipe(
    // Requests call the node, so they must not run in the middle of its step.
    observeOn(asapScheduler),
    map(receive),
    filter((tunnel) => tunnel !== undefined),
    finalize(() => all.forEach((tunnel) => tunnel.destroy())),
  )
  return { open, accepted$ }
}

const isFor = ({ own, other, connecting }: Tunnel, { source, target }: Frame): boolean =>
  connecting ? target === own : source === other && (target === own || target === 0)
