import { defer, filter, map, of, Subject, take, type Observable } from 'rxjs'
import type { NodeId } from '../../lib/protocol/types.ts'
import type { Datagram, NodeTools } from '../../lib/types/toolTypes.ts'

/** These tell the datagrams from those of other tools. The name of a duty follows. */
const QUESTION = 'dty1?'
const DENIAL = 'dty1-'

const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)

/** Finds out that no server runs a duty. A server that runs it stays silent, like one that is down or has release 0.7. */
export class RollCall {
  readonly #denials$ = new Subject<{ readonly from: NodeId; readonly duty: string }>()

  constructor(
    private readonly ownDuties: ReadonlySet<string>,
    private readonly send: NodeTools['send'],
  ) {}

  onDatagram({ from, bytes }: Datagram): void {
    const tag = decode(bytes.subarray(0, QUESTION.length))
    if (tag !== QUESTION && tag !== DENIAL) return
    const duty = decode(bytes.subarray(tag.length))
    if (tag === DENIAL) this.#denials$.next({ from, duty })
    else if (!this.ownDuties.has(duty)) this.#send(from, DENIAL + duty)
  }

  /** Emits once each of these peers has denied that it runs the duty. Cold. */
  deniedBy(peers: readonly NodeId[], duty: string): Observable<void> {
    if (peers.length === 0) return of(undefined)
    return defer(() => {
      const silent = new Set(peers)
      for (const peer of peers) this.#send(peer, QUESTION + duty)
      return this.#denials$.pipe(
        filter((denial) => denial.duty === duty && silent.delete(denial.from) && silent.size === 0),
        take(1),
        map(() => undefined),
      )
    })
  }

  #send(to: NodeId, text: string): void {
    this.send(to, new TextEncoder().encode(text))
  }
}
