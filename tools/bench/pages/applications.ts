/** The same application twice: each user has a list, and a page shows one. */
import type { Server as HttpServer } from 'node:http'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { defineMachine, raft } from 'rxraft'
import { serveWebSockets } from 'rxraft/client/websocket'
import { replica } from 'rxraft/replica'
import { memory } from 'rxraft/storage/memory'
import { Table } from 'rxraft/table'
import { Server, type ServerOptions } from 'socket.io'
import { listOf, range, rowOf, type Write } from './lists.ts'

export interface Settings {
  readonly users: number
  /** Without these two, the server is alone and has no disk. */
  readonly replica?: { directory: string; listen: string; discover: string[] }
  readonly redis?: { readonly address: string; readonly libraries: string }
}

/** With `isStored`, Socket.IO waits for the disk of Redis. Replicas of rxraft always wait for theirs. */
export type Writer = (write: Write, isStored?: boolean) => Promise<unknown>

export async function serveRxraft(server: HttpServer, settings: Settings): Promise<Writer> {
  const all = range(settings.users).flatMap((user) => listOf({ user, version: 0 }))
  const machine = defineMachine({
    initial: Table.from(all, { indexes: ['user'] }),
    commands: { write: (rows, write: Write) => [rows.with(...rowOf(write)), null] },
    queries: { list: (rows, { user }: { user: number }) => [...rows.by('user', user)] },
  })
  const options = { machine, pureQueries: true, log: false } as const
  const node = settings.replica
    ? await replica({ ...options, ...settings.replica, bootstrap: { until: '2999-01-01' } })
    : raft({ storage: memory(), ...options, id: 'a' })
  if (!settings.replica) node.connect()
  await node.ready()
  const allow = { query: () => true }
  serveWebSockets(node, { cluster: 'bench', server, allow }).subscribe()
  return (write) => node.apply({ type: 'write', ...write })
}

export function serveSocketIo(server: HttpServer, { redis }: Settings): Writer {
  const shared = redis && connectRedis(redis)
  const io = new Server(server, shared && { adapter: shared.adapter })
  const versions = new Map<number, number>()
  io.on('connection', (socket) => {
    const watch = (user: number): void => {
      void socket.join(String(user))
      socket.emit('list', listOf({ user, version: versions.get(user) ?? 0 }))
    }
    socket.on('watch', watch)
    watch(socket.handshake.auth['user'] as number)
  })
  return async (write, isStored) => {
    if (isStored) await shared!.store.set(String(write.user), JSON.stringify(rowOf(write)))
    versions.set(write.user, write.version)
    io.to(String(write.user)).emit('list', listOf(write))
  }
}

interface Redis {
  set(key: string, value: string): Promise<unknown>
}

function connectRedis({ address, libraries }: NonNullable<Settings['redis']>) {
  const load = createRequire(join(libraries, 'index.js'))
  const Client = load('ioredis') as new (address: string) => Redis
  const { createAdapter } = load('@socket.io/redis-adapter') as {
    createAdapter: (publisher: Redis, subscriber: Redis) => ServerOptions['adapter']
  }
  const store = new Client(address)
  return { store, adapter: createAdapter(store, new Client(address)) }
}
