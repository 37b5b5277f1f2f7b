import {
  RaftError,
  type AppliedBatch,
  type Commit,
  type Envelope,
  type NodeId,
  type Notice,
  type Transport,
} from 'rxraft'
import { serveCoordination } from 'rxraft/coordination'
import { filter, map, merge, switchMap, take, type Observable, type Subscription } from 'rxjs'
import { currentStatus } from '../../extensions/admin/currentStatus.ts'
import { listedMembers } from '../../extensions/admin/memberList.ts'
import { formatList } from '../../extensions/admin/overview/view/format.ts'
import { isForCoordination } from '../store/coordination.ts'
import type { StoreNode } from '../store/types.ts'

/** A member runs version 0.1.0, or may run it. */
export interface Obstacle {
  readonly problem: string
  readonly retryable: boolean
}

export class UpgradeNeeded extends RaftError {
  readonly code = 'upgrade-needed'
  override readonly retryable: boolean

  constructor({ problem, retryable }: Obstacle) {
    super(`coordination needs rxraft 0.2 on every member, but ${problem}`)
    this.retryable = retryable
  }
}

/**
 * Keeps coordination and servers of version 0.1.0 apart, since they would lose its state. Before
 * its first command, such a member blocks coordination. Afterwards, it is ignored.
 */
export class CoordinationGate {
  /** For each peer that was heard. Only version 0.1.0 sends no identity with its messages. */
  readonly #isOld = new Map<NodeId, boolean>()
  readonly #ignored = new Set<NodeId>()
  #isUsed = false

  /** Call it before the node connects. Coordination follows the commits only once it is used. */
  start(node: StoreNode): Subscription {
    return firstUse(node).subscribe({
      next: () => {
        this.#isUsed = true
        serveCoordination(node)
      },
      error: () => undefined,
    })
  }

  get isUsed(): boolean {
    return this.#isUsed
  }

  /** Why coordination may not begin, by what this server has heard. */
  obstacle(node: Pick<StoreNode, 'id' | 'status$'>): Obstacle | undefined {
    const peers = this.#isUsed ? [] : this.doubtfulPeers(node)
    if (peers.length === 0) return undefined
    const old = formatList(peers.filter((peer) => this.#isOld.get(peer)))
    if (old !== '')
      return { problem: `version 0.1 runs on ${old}: upgrade ${old}`, retryable: false }
    const silent = formatList(peers)
    return {
      problem: `${node.id} has not heard from ${silent}: start or remove ${silent}`,
      retryable: true,
    }
  }

  /** The members that run version 0.1.0, or were not heard. */
  doubtfulPeers(node: Pick<StoreNode, 'id' | 'status$'>): NodeId[] {
    return listedMembers(currentStatus(node).members)
      .map(({ id }) => id)
      .filter((id) => id !== node.id && this.#isOld.get(id) !== false)
  }

  /** Takes the identity in a message or in the status of a peer. */
  notePeer(peer: NodeId, identity: unknown): void {
    this.#isOld.set(peer, identity === undefined)
  }

  /** Learns the versions of peers from a transport, and drops the messages of ignored ones. */
  guard(transport: Transport): Transport {
    return (outbound$) =>
      outbound$.pipe(
        // The reply to a heartbeat shows when the peer is upgraded.
        filter(({ to, message }) => !this.#ignored.has(to) || message.type === 'heartbeat'),
        transport,
        map((event) => ('from' in event ? this.#admit(event) : event)),
        filter((event) => event !== undefined),
      )
  }

  #admit(envelope: Envelope): Envelope | Notice | undefined {
    const { from: peer, identity } = envelope
    this.notePeer(peer, identity)
    if (identity !== undefined || !this.#isUsed) {
      this.#ignored.delete(peer)
      return envelope
    }
    if (this.#ignored.has(peer)) return undefined
    this.#ignored.add(peer)
    const message = `${peer} runs version 0.1, which would lose jobs and locks, and is ignored: replace it`
    return { type: 'notice', source: 'transport', code: 'peer-refused', peer, message }
  }
}

/** Emits once the state contains coordination, from a command or from a snapshot. */
function firstUse(node: StoreNode): Observable<unknown> {
  const applied$ = node.trace$.pipe(
    filter((trace) => trace.type === 'step' && trace.step.applied.some(hasCoordination)),
  )
  const restored$ = node.restored$.pipe(
    switchMap(() => node.query({ type: 'clock' }, { consistency: 'stale', timeout: Infinity })),
    filter((clock) => clock.hasCoordination === true),
  )
  return merge(applied$, restored$).pipe(take(1))
}

const hasCoordination = ({ results }: AppliedBatch): boolean =>
  (results as readonly Commit<unknown>[]).some(({ command }) => isForCoordination(command))
