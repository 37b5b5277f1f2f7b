import { randomUUID } from 'node:crypto'
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import { isObservable, map, mergeAll, Observable, of } from 'rxjs'
import { checkOutbound, encodable } from '../../lib/contracts/envelopeShapes.ts'
import { ConfigError } from '../../lib/protocol/errors.ts'
import type { NodeId } from '../../lib/protocol/types.ts'
import { checkNames } from '../../lib/options/names.ts'
import type { Transport } from '../../lib/types/adapterTypes.ts'
import { isText } from '../net/hello.ts'
import { Link } from './port/link.ts'

/** One end of a `MessageChannel` for each other server, by its id. */
export type Ports = Readonly<Record<NodeId, MessagePort>>

/** Options of {@link port}. */
export interface PortOptions {
  /** The name of this server, as for `raft()`. Range: 1 to 255 bytes. */
  readonly id: NodeId
  /**
   * A `MessagePort` to each other server, by its id. Use these ports for nothing else. Each value of an Observable adds
   * or replaces the ports that it names, as for a thread that was started again.
   */
  readonly peers: Ports | Observable<Ports>
}

/**
 * Connects servers in the threads of one process, with one `MessageChannel` for each pair.
 *
 * ```
 * outbound   --a-----b--c--|        messages to others
 * port       -n---x---n------y---   messages from others, and notices
 * ```
 *
 * Messages to one peer arrive in order. They are lost while that peer is not subscribed, so none pile up in its port.
 * Notices report `peer-connected`, `peer-disconnected`, `peer-refused` and `bad-message`.
 *
 * Errors with the error of its source or of `peers`. When its source completes, it goes on. Unsubscribing lets the
 * thread end, and leaves the ports open for the next subscription.
 *
 * Throws `ConfigError`. For a wrong value of an Observable in `peers`, it errors with that.
 */
export function port(options: PortOptions): Transport {
  checkNames('port', options)
  const { id, peers } = options
  if (typeof id !== 'string' || !isText(id))
    throw new ConfigError('id', id, "a name of 1 to 255 bytes, such as 'a'")
  const ports$ = isObservable(peers) ? peers.pipe(map(entriesOf)) : of(entriesOf(peers))
  return (outbound) =>
    new Observable((subscriber) => {
      const links = new Map<NodeId, Link>()
      const error = (cause: unknown): void => subscriber.error(cause)
      const connect = ([peer, end]: [NodeId, MessagePort]): void => {
        if (peer === id || links.get(peer)?.port === end) return
        links.get(peer)?.close()
        if (subscriber.closed) return
        const ends = { id, peer, incarnation: randomUUID() }
        links.set(peer, new Link(end, ends, (event) => subscriber.next(event)))
      }
      subscriber.add(ports$.pipe(mergeAll()).subscribe({ next: connect, error }))
      subscriber.add(() => links.forEach((link) => link.close()))
      return outbound.pipe(checkOutbound(encodable)).subscribe({
        next: (envelope) => links.get(envelope.to)?.send(envelope),
        error,
      })
    })
}

/**
 * Creates a channel between each two of these servers, and returns the option `peers` for each server.
 *
 * ```ts
 * for (const [id, peers] of channels(['a', 'b', 'c']))
 *   new Worker(file, { workerData: { id, peers }, transferList: Object.values(peers) })
 * ```
 */
export function channels(ids: readonly NodeId[]): ReadonlyMap<NodeId, Ports> {
  const ends = new Map<NodeId, [NodeId, MessagePort][]>()
  for (const id of new Set(ids)) {
    const own: [NodeId, MessagePort][] = []
    for (const [peer, theirs] of ends) {
      const { port1, port2 } = new MessageChannel()
      own.push([peer, port1])
      theirs.push([id, port2])
    }
    ends.set(id, own)
  }
  return new Map([...ends].map(([id, entries]) => [id, Object.fromEntries(entries)]))
}

function entriesOf(peers: Ports): [NodeId, MessagePort][] {
  if (typeof peers !== 'object' || peers === null || Symbol.iterator in peers)
    throw new ConfigError('peers', peers, 'an object, such as { b: channel.port1 }')
  const entries = Object.entries(peers)
  for (const [peer, end] of entries) {
    if (typeof end?.postMessage !== 'function' || typeof end.start !== 'function')
      throw new ConfigError(`peers.${peer}`, end, 'a MessagePort of a MessageChannel')
  }
  return entries
}
