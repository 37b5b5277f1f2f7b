import {
  NotLeader,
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
class UpgradeNeeded extends RaftError {
  readonly code = 'upgrade-needed'

  constructor(
    problem: string,
    override readonly retryable: boolean,
  ) {
    super(`coordination needs rxraft 0.2 on every member, but ${problem}`)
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

  /** Why this server may not propose a command of coordination. `undefined` if it may. */
  refusal(node: Pick<StoreNode, 'status$'>): RaftError | undefined {
    if (this.#isUsed) return undefined
    const { id, role, leader, members } = currentStatus(node)
    // Only the leader hears all members.
    if (role !== 'leader') return new NotLeader(leader)
    const peers = listedMembers(members).flatMap((it) => (it.id === id ? [] : [it.id]))
    const old = formatList(peers.filter((peer) => this.#isOld.get(peer)))
    if (old !== '') return new UpgradeNeeded(`version 0.1 runs on ${old}: upgrade ${old}`, false)
    const silent = formatList(peers.filter((peer) => !this.#isOld.has(peer)))
    if (silent === '') return undefined
    return new UpgradeNeeded(`${id} has not heard from ${silent}: start or remove ${silent}`, true)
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
    this.#isOld.set(peer, identity === undefined)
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
