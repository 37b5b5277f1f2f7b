// An adapter for socket.io. See docs/guide/recipes.md#broadcasts-and-pubsub-with-socketio.
import { randomUUID } from 'node:crypto'
import { BehaviorSubject, filter, first, firstValueFrom, merge, switchMap, timer } from 'rxjs'
import { defineMachine, type PartOf } from 'rxraft'
import { Namespace, type Server } from 'socket.io'
import { Adapter, ClusterAdapter, type BroadcastOptions as Options } from 'socket.io-adapter'
import type { ClusterMessage, ClusterResponse } from 'socket.io-adapter'

type Frames = (string | Uint8Array)[]
type Message =
  | { kind: 'emit'; opts: Options; frames: Frames }
  | { kind: 'join' | 'leave'; opts: Options; rooms: string[] }
  | { kind: 'disconnect'; opts: Options; close: boolean }
  | { kind: 'request'; frames: Frames }
  | { kind: 'response'; requestId: string; frames: Frames }
  | { kind: 'ping' | 'pong' | 'closed' }
type Published = { from: string; nsp: string; message: Message }

/** Messages pass through the log. The state is only the index of the last one. */
export const broadcasts = defineMachine({
  initial: 0,
  commands: {
    publish: (_, __: Published, { index }) => [index, true],
  },
  queries: { last: (index) => index },
})

/** How long a replica may take to answer, in ms. socket.io has the same default. */
const TIMEOUT = 5000
const inMemory = Adapter.prototype

/** Call it once for each server of socket.io. `onError` gets the error of each message that fails. */
export function socketAdapter(
  part: PartOf<typeof broadcasts>,
  onError = (error: unknown) => console.error('a message of socket.io failed:', error),
): typeof Adapter {
  let io: Server | undefined
  const from = randomUUID()
  const delivered$ = new BehaviorSubject(0)
  /** The other replicas, each with the index of its last ping or pong. */
  const peers = new Map<string, number>()
  const requests = new Map<string, ReplicaAdapter>()

  const send = (message: Message, nsp = '/') =>
    part.apply({ type: 'publish', from, nsp, message }).catch((error) => void onError(error))

  // socket.io's own parser gives the clients of all replicas the same values.
  const encode = (packet: object) => io!.encoder.encode(packet as never) as Frames
  const wrap = (value: object) => encode({ type: 2, nsp: '/', data: ['', value] })
  function decode(frames: Frames, use: (packet: { data: [string, never] }) => void): void {
    const decoder = new io!._parser.Decoder()
    decoder.on('decoded', (packet) => use(packet as never))
    // The log returns a Buffer as a Uint8Array.
    for (const frame of frames)
      decoder.add(frame instanceof Uint8Array ? Buffer.from(frame) : frame)
  }

  /** Counts on demand, because heartbeats would be commits. Without a majority, requests time out. */
  async function countReplicas(): Promise<number> {
    const since = delivered$.value
    const silent = () => [...peers].filter(([, index]) => index <= since)
    if (!(await send({ kind: 'ping' }))) return Infinity
    await firstValueFrom(merge(timer(TIMEOUT), delivered$.pipe(filter(() => !silent().length))))
    for (const [peer] of silent()) peers.delete(peer)
    return peers.size + 1
  }

  class ReplicaAdapter extends ClusterAdapter {
    #isLocal = false

    constructor(nsp: Namespace) {
      if (nsp.server._opts.connectionStateRecovery)
        throw new Error('connectionStateRecovery does not work across replicas: leave it out')
      super(nsp)
      io = nsp.server
      // A replica that lags would repeat what the client has got from another one.
      nsp.use((socket, next) => {
        part
          .query({ type: 'last' })
          .pipe(switchMap((last) => delivered$.pipe(first((index) => index >= last))))
          .subscribe({ next: () => next(), error: () => socket.conn.close() })
      })
    }

    // These four act at the call. ClusterAdapter would act later, after a `leave` in the next line.
    override broadcast(packet: object, opts: Options) {
      inMemory.broadcast.call(this, packet, opts)
      return this.#share({ kind: 'emit', opts, frames: opts.flags?.local ? [] : encode(packet) })
    }
    override addSockets(opts: Options, rooms: string[]) {
      inMemory.addSockets.call(this, opts, rooms)
      return this.#share({ kind: 'join', opts, rooms })
    }
    override delSockets(opts: Options, rooms: string[]) {
      inMemory.delSockets.call(this, opts, rooms)
      return this.#share({ kind: 'leave', opts, rooms })
    }
    override disconnectSockets(opts: Options, close: boolean) {
      const shared = this.#share({ kind: 'disconnect', opts, close })
      inMemory.disconnectSockets.call(this, opts, close)
      return shared
    }
    async #share(message: Extract<Message, { opts: Options }>): Promise<void> {
      if (!message.opts.flags?.local) await send(message, (this.nsp as Namespace).name)
    }

    // socket.io calls `serverCount` right after these two, and would wait for all despite `.local`.
    override fetchSockets(opts: Options) {
      this.#isLocal = !!opts.flags?.local
      return super.fetchSockets(opts)
    }
    override broadcastWithAck(...call: Parameters<Adapter['broadcastWithAck']>): void {
      super.broadcastWithAck(...call)
      this.#isLocal = !!call[1].flags?.local
    }
    override async serverCount(): Promise<number> {
      const isLocal = this.#isLocal
      this.#isLocal = false
      return isLocal ? 1 : countReplicas()
    }

    protected async doPublish(request: ClusterMessage): Promise<string> {
      const { requestId, opts } = (request as { data: { requestId?: string; opts?: Options } }).data
      if (requestId) {
        requests.set(requestId, this)
        setTimeout(() => requests.delete(requestId), opts?.flags?.timeout ?? TIMEOUT).unref()
      }
      await this.#send(request, { kind: 'request' })
      return ''
    }
    protected doPublishResponse(_: string, response: ClusterResponse): Promise<void> {
      return this.#send(response, { kind: 'response', requestId: response.data.requestId })
    }
    /** ClusterAdapter would hide the error of a value that the parser refuses. */
    async #send(value: ClusterMessage | ClusterResponse, head: object): Promise<void> {
      try {
        await send({ ...head, frames: wrap(value) } as Message, value.nsp)
      } catch (error) {
        onError(error)
      }
    }
    receive(frames: Frames): void {
      decode(frames, ({ data }) => this.onMessage(data[1]))
    }

    override close(): void {
      if (this === io?.sockets.adapter) following.unsubscribe()
    }
  }

  function deliver(
    server: Server,
    { from: peer, nsp, message }: Published,
    index: number,
  ): unknown {
    // An empty namespace answers for a dynamic one that has had no client here.
    const adapter = (server._nsps.get(nsp) ?? new Namespace(server, nsp)).adapter as ReplicaAdapter
    switch (message.kind) {
      case 'emit':
        return decode(message.frames, (one) => inMemory.broadcast.call(adapter, one, message.opts))
      case 'join':
        return inMemory.addSockets.call(adapter, message.opts, message.rooms)
      case 'leave':
        return inMemory.delSockets.call(adapter, message.opts, message.rooms)
      case 'disconnect':
        return inMemory.disconnectSockets.call(adapter, message.opts, message.close)
      case 'request':
        return adapter.receive(message.frames)
      case 'response':
        return requests.get(message.requestId)?.receive(message.frames)
      case 'ping':
        peers.set(peer, index)
        return send({ kind: 'pong' })
      case 'pong':
        return peers.set(peer, index)
      case 'closed':
        return peers.delete(peer)
    }
  }

  // Unlike `commits$`, `follow` begins after the replay of a restart.
  const following = part.follow().subscribe({
    next(event) {
      try {
        if (event.type === 'reset') {
          void send({ kind: 'ping' })
          // A snapshot has skipped messages. Clients expect a gap only when they reconnect.
          if (event.state > delivered$.value)
            io?._nsps.forEach(({ sockets }) => sockets.forEach(({ conn }) => conn.close()))
        } else if (io && event.command.from !== from) deliver(io, event.command, event.index)
      } catch (error) {
        onError(error)
      }
      delivered$.next(event.index)
    },
    error: onError,
  })
  // If this fails, the others notice at their next ping.
  const closed = { type: 'publish', from, nsp: '/', message: { kind: 'closed' } } as const
  following.add(() => void part.apply(closed).catch(() => undefined))
  return ReplicaAdapter
}
