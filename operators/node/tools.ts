import { pipe, take, takeUntil, tap } from 'rxjs'
import { isNote, readNote } from '../../lib/notes.ts'
import type { Step } from '../../lib/turn.ts'
import type { NodeId } from '../../lib/types.ts'
import type { Described, Storage, Transport } from '../types/adapterTypes.ts'
import type { Core } from './core.ts'
import { emitEach } from '../support/emitEach.ts'
import type { Datagram, NodeTools } from '../types/toolTypes.ts'

/** Remembers the connections of a transport, for tools that come after their notices. */
export function trackConnections(transport: Transport) {
  let peers: Set<NodeId> | undefined
  const tracked: Transport = pipe(
    transport,
    tap((event) => {
      if (!('code' in event)) return
      const { code, peer = '' } = event
      if (code === 'listening' || code === 'peer-connected') peers ??= new Set()
      if (code === 'peer-connected') peers?.add(peer)
      else if (code === 'peer-disconnected' || code === 'bad-frame') peers?.delete(peer)
    }),
  )
  return { transport: tracked, connected: () => peers && [...peers] }
}

/** Creates `node.tools`. */
export const createTools = (
  core: Pick<Core<never, never>, 'request' | 'steps$' | 'ending$'>,
  {
    storage,
    transport,
  }: { readonly storage: Storage & Described; readonly transport: Transport & Described },
  connected: NodeTools['connected'],
): NodeTools => ({
  describe: () => ({ ...storage.describe?.(), ...transport.describe?.() }),
  connected,
  send: (to, bytes) => void core.request({ type: 'datagramWanted', to, bytes }),
  received$: core.steps$.pipe(datagrams, takeUntil(core.ending$)),
  ending$: core.ending$.pipe(take(1)),
})

const datagrams = emitEach<Step, Datagram>(({ events, state }, output) => {
  for (const event of events) {
    if (event.type !== 'received') continue
    const { from, to, message, identity } = event.envelope
    if (!isNote(message) || to !== state.config.id) continue
    if (identity !== undefined && identity.id !== state.cluster.identity.id) continue
    const note = readNote(message)
    if (note?.type === 'datagram') output.next({ from, bytes: note.bytes })
  }
})
