import type { Observable } from 'rxjs'
import type { RaftNode } from 'rxraft'

/** What a replica waits for, and what an operator can do. */
export interface Waiting {
  readonly code: string
  readonly message: string
  readonly remedy: string
}

/** A node of `raft()` or `replica()`, with any state machine. */
export interface AnyNode extends Omit<RaftNode<unknown, unknown, unknown, unknown>, 'codec'> {
  readonly waiting$?: Observable<Waiting | undefined>
  readonly isReady$?: Observable<boolean>
}
