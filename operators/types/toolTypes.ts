import type { Observable } from 'rxjs'
import type { NodeId } from '../../lib/types.ts'
import type { AdapterFacts } from './adapterTypes.ts'

/** Bytes that the tools of another server have sent. */
export interface Datagram {
  readonly from: NodeId
  readonly bytes: Uint8Array
}

/** What a tool such as `rxraft/admin` needs to operate a node that it has not created. */
export interface NodeTools {
  /** What the storage and the transport say about themselves. */
  describe(): AdapterFacts
  /** The peers with an open connection. `undefined` if the transport emits no notices. */
  connected(): readonly NodeId[] | undefined
  /** Sends a few kilobytes through the transport, outside the log. They may be lost, late or repeated. */
  send(to: NodeId, bytes: Uint8Array): void
  /** What other servers of this cluster have sent. */
  readonly received$: Observable<Datagram>
  /**
   * Emits just before the node stops or fails. A failure without an observer ends the process, and
   * a tool that unsubscribes here does not prevent that. **Replayed.**
   */
  readonly ending$: Observable<void>
}
