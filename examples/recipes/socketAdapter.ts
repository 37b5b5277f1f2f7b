// An adapter for socket.io. See docs/guide/recipes/socket-io.md.
import { randomUUID } from 'node:crypto'
import { BehaviorSubject, first, switchMap } from 'rxjs'
import { defineMachine, type PartOf } from 'rxraft'
import type { Namespace } from 'socket.io'
import { Adapter, type BroadcastOptions as Options } from 'socket.io-adapter'

type Message = { opts: Options } & (
  | { kind: 'emit'; frames: (string | Buffer)[] }
  | { kind: 'join' | 'leave'; rooms: string[] }
  | { kind: 'disconnect'; close: boolean }
)

/** Messages pass through the log. The state is only the index of the last one. */
export const broadcasts = defineMachine({
  initial: 0,
  commands: {
    publish: (_, __: { from: string; nsp: string; message: Message }, { index }) => [index, true],
  },
  queries: { last: (index) => index },
})

const needsLocal = (call: string) =>
  new Error(`${call} cannot ask other replicas: put .local before it, or keep the data in a table`)

/** Call it once for each server of socket.io. `onError` gets the error of each message that fails. */
export function socketAdapter(
  part: PartOf<typeof broadcasts>,
  onError = (error: unknown) => console.error('a message of socket.io failed:', error),
): typeof Adapter {
  const from = randomUUID()
  const adapters = new Map<string, ReplicaAdapter>()
  const delivered$ = new BehaviorSubject(0)

  class ReplicaAdapter extends Adapter {
    readonly #nsp: Namespace

    constructor(nsp: Namespace) {
      if (nsp.server._opts.connectionStateRecovery)
        throw new Error('connectionStateRecovery does not work across replicas: leave it out')
      super(nsp)
      this.#nsp = nsp
      adapters.set(nsp.name, this)
      // A replica that lags would repeat what the client has got from another one.
      nsp.use((socket, next) => {
        part
          .query({ type: 'last' })
          .pipe(switchMap((last) => delivered$.pipe(first((index) => index >= last))))
          .subscribe({ next: () => next(), error: () => socket.conn.close() })
      })
    }

    override broadcast(packet: object, opts: Options): void {
      super.broadcast(packet, opts)
      if (opts.flags?.local) return
      // socket.io's own encoding gives the clients of all replicas the same values.
      const frames = this.#nsp.server.encoder.encode(packet as never) as (string | Buffer)[]
      this.#send({ kind: 'emit', opts, frames })
    }
    override addSockets(opts: Options, rooms: string[]): void {
      super.addSockets(opts, rooms)
      this.#send({ kind: 'join', opts, rooms })
    }
    override delSockets(opts: Options, rooms: string[]): void {
      super.delSockets(opts, rooms)
      this.#send({ kind: 'leave', opts, rooms })
    }
    override disconnectSockets(opts: Options, close: boolean): void {
      this.#send({ kind: 'disconnect', opts, close })
      super.disconnectSockets(opts, close)
    }
    override fetchSockets(opts: Options) {
      if (!opts.flags?.local) return Promise.reject(needsLocal('fetchSockets()'))
      return super.fetchSockets(opts)
    }
    override broadcastWithAck(...call: Parameters<Adapter['broadcastWithAck']>): void {
      if (!call[1].flags?.local) throw needsLocal('a broadcast with an acknowledgement')
      super.broadcastWithAck(...call)
    }
    override serverSideEmit(): never {
      throw new Error('serverSideEmit() reaches no replica: apply a command, and follow() it')
    }
    override close(): void {
      adapters.delete(this.#nsp.name)
    }

    /** This replica's own clients are served at the call, so that a later `leave` or `join` changes nothing. */
    #send(message: Message): void {
      if (message.opts.flags?.local) return
      part.apply({ type: 'publish', from, nsp: this.#nsp.name, message }).catch(onError)
    }

    deliver(message: Message): void {
      switch (message.kind) {
        case 'emit': {
          const decoder = new this.#nsp.server._parser.Decoder()
          decoder.on('decoded', (packet) => super.broadcast(packet, message.opts))
          return message.frames.forEach((frame) => decoder.add(frame))
        }
        case 'join':
          return super.addSockets(message.opts, message.rooms)
        case 'leave':
          return super.delSockets(message.opts, message.rooms)
        case 'disconnect':
          return super.disconnectSockets(message.opts, message.close)
      }
    }

    reconnectClients(): void {
      for (const socket of this.#nsp.sockets.values()) socket.conn.close()
    }
  }

  // Unlike `commits$`, `follow` begins after the replay of a restart.
  part.follow().subscribe({
    next(event) {
      try {
        if (event.type === 'commit') {
          if (event.command.from !== from)
            adapters.get(event.command.nsp)?.deliver(event.command.message)
        } else if (event.state > delivered$.value) {
          // A snapshot has skipped messages. Clients expect a gap only when they reconnect.
          adapters.forEach((one) => one.reconnectClients())
        }
      } catch (error) {
        onError(error)
      }
      delivered$.next(event.index)
    },
    error: onError,
  })
  return ReplicaAdapter
}
