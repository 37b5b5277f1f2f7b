import { deepStrictEqual, ok } from 'node:assert'
import { Duplex } from 'node:stream'
import { firstValueFrom, of, Subscription } from 'rxjs'
import { combine, msgpack, raft, type RaftNode } from 'rxraft'
import { coordination, serveCoordination } from 'rxraft/coordination'
import { memory } from 'rxraft/storage/memory'
import { Table } from 'rxraft/table'
import { ByteReader } from '../../../adapters/client/protocol/byteReader.ts'
import { REQUEST, REQUEST_HEADER_BYTES, RESPONSE } from '../../../adapters/client/protocol/codes.ts'
import { decodeError } from '../../../adapters/client/protocol/errorCodec.ts'
import { FrameWriter } from '../../../adapters/client/protocol/frameWriter.ts'
import type { ClientHandlerOptions } from '../../../adapters/client/serve/handlerOptions.ts'
import { resolveListenerConfig } from '../../../adapters/client/serve/listenerConfig.ts'
import { serveConnections } from '../../../adapters/client/serve/serveConnections.ts'
import { Connection } from '../../../adapters/net/connection.ts'
import { FrameReader } from '../../../adapters/net/frame.ts'
import { ChangeBuffer } from '../../../kv/changes/changeBuffer.ts'
import { clientService } from '../../../kv/clients/clientService.ts'
import { withCoordination } from '../../../kv/coordination/clientChecks.ts'
import { LeaderChecks } from '../../../kv/clients/leaderChecks.ts'
import { coordinateFromFirstUse } from '../../../kv/coordination/firstUse.ts'
import { commandCodec } from '../../../kv/store/codec.ts'
import { store } from '../../../kv/store/machine.ts'
import { message } from '../../../lib/codec.ts'
import { SAMPLE_STATE } from '../sampleState.ts'
import { ALONE, joinParts, partsOf, type Target } from '../target.ts'

const KINDS = ['propose', 'query', 'watch', 'liveQuery'] as const
type Kind = (typeof KINDS)[number]

const codec = message<unknown>('answer')
const value = Uint8Array.of(1)
const PUT = ['put', 'key', value, null]
const name = 'mail'
const session = { id: 's', label: 's', timeout: 1_000 }
const work = { type: 'work', name, session, reports: [], take: 1, keep: 1, onceFor: 0 }
const timetable = { name, expression: '* * * * *', timeZone: 'UTC', next: 1 }

const SEEDS: readonly (readonly (readonly [Kind, unknown])[])[] = [
  KINDS.map((kind) => [kind, { ...SAMPLE_STATE, rows: [{ 7: 'é😀' }] }]),
  [['propose', Table.from([[1, { id: 1 }]])]],
  [
    ['watch', 'k'],
    ['liveQuery', { type: 'get', key: 'key' }],
    ['propose', PUT],
    ['query', { type: 'list', prefix: '', after: '', limit: 1, bytes: 9 }],
    ['propose', ['delete', 'key', 'present']],
  ],
  [
    ['watch', ['coordination', { type: 'queue', name }]],
    ['propose', ['coordination', { type: 'add', name, jobs: [{ value, key: 'k', delay: 0 }] }]],
    ['propose', ['coordination', work]],
    ['query', ['coordination', { type: 'jobs', name, state: 'running', limit: 1 }]],
  ],
  [
    ['propose', ['coordination', { type: 'acquire', name, kind: 'lock', session }]],
    ['propose', ['coordination', { type: 'set', name, value, version: 0 }]],
    ['propose', ['coordination', { type: 'schedule', ...timetable, after: 0 }]],
    ['query', ['coordination', { type: 'overview', name: '' }]],
  ],
]

/**
 * The first part chooses an application or the store. Each other part is a kind of request and its payload. Every
 * command and query gets a response, and then the node still applies a command and takes a snapshot.
 */
export const clients: Target = {
  seeds: () =>
    ['\0', '\x01'].flatMap((server) =>
      SEEDS.map((requests) =>
        joinParts([
          server,
          ...requests.map(([kind, payload]) =>
            Buffer.concat([Buffer.of(KINDS.indexOf(kind)), codec.encode(payload)]),
          ),
        ]),
      ),
    ),
  async check(input) {
    const [[server = 0], ...parts] = partsOf(input)
    const running = new Subscription()
    try {
      const [node, options] = server % 2 === 0 ? startApplication(running) : startStore(running)
      const send = await connectTo(node, options, running)
      for (const part of parts) await send(KINDS[(part[0] ?? 0) % KINDS.length]!, part.subarray(1))
      deepStrictEqual(await send('propose', msgpack().encode(PUT)), RESPONSE.applied)
      await firstValueFrom(node.snapshot())
    } finally {
      running.unsubscribe()
    }
  },
}

type Server = readonly [RaftNode<never, unknown>, ClientHandlerOptions<never, never>]

/** Its machine keeps and returns whatever it gets. */
function startApplication(running: Subscription): Server {
  const echo = {
    initial: [] as readonly unknown[],
    apply: (state: readonly unknown[], command: unknown) => [[...state, command], command] as const,
    query: (state: readonly unknown[], question: unknown) => [state, question],
  }
  const machine = combine({ echo, ...coordination }, { main: 'echo' })
  const node = raft({ storage: memory(), ...ALONE, machine })
  running.add(node.connect())
  const yes = () => true
  const allow = { command: yes, query: yes, commits: yes, watch: yes }
  return [node, { allow, ...serveCoordination(node) }] as unknown as Server
}

function startStore(running: Subscription): Server {
  const node = raft({ storage: memory(), ...ALONE, machine: store, codec: commandCodec() })
  const keys = clientService(node, new ChangeBuffer(node), 1024)
  running.add(coordinateFromFirstUse(node))
  running.add(node.connect())
  const checks = new LeaderChecks({ node, limits: undefined })
  running.add(checks.run().subscribe())
  const parts = { node, checks, lackOf: () => undefined }
  return [node, withCoordination(keys, parts)] as unknown as Server
}

/** Returns a function that sends a request, and resolves with the code of its response. A watch needs none. */
async function connectTo(node: Server[0], options: Server[1], running: Subscription) {
  await node.ready()
  let [index, term] = [0, 0]
  const reader = new FrameReader(2 ** 30)
  const waiting = new Map<number, (code: number) => void>()
  const socket = new Duplex({
    read: () => undefined,
    write(chunk: Uint8Array, _, done) {
      reader.push(chunk)
      for (let next = reader.next(); next !== undefined; next = reader.next()) {
        ok(next.type === 'message', `the server has sent a frame of type ${next.type}`)
        for (const items = new ByteReader(next.body); !items.isAtEnd;) {
          const [code, id] = [items.u8(), items.u32()]
          if (code === RESPONSE.session) [index, term] = [items.u53(), items.u53()]
          else skipResponse(code, items)
          waiting.get(id)?.(code)
        }
      }
      done()
    },
  })
  const connection = new Connection(
    Object.assign(socket, { destroySoon: () => socket.end(), setTimeout: () => undefined }),
  )
  const config = resolveListenerConfig({ cluster: 'fuzz' })
  running.add(
    serveConnections(node, config, options, () => of({ connection, name: 'fuzz' })).subscribe(),
  )
  let id = 0
  const send = (kind: Kind | 'secret' | 'sessionFor', payload: Uint8Array) =>
    new Promise<number | undefined>((resolve, reject) => {
      const writer = new FrameWriter(REQUEST_HEADER_BYTES)
      writer.item(REQUEST[kind], ++id, 9)
      if (kind === 'query') writer.u8(0)
      if (['propose', 'query', 'watch'].includes(kind)) writer.u53(kind === 'propose' ? id : 0)
      writer.writeBytes(payload)
      waiting.set(id, resolve)
      connection.end$.subscribe({ error: reject })
      socket.push(writer.finish(index, term, id))
      if (kind === 'watch' || kind === 'secret') resolve(undefined)
    })
  await send('secret', new Uint8Array(16))
  await send('sessionFor', msgpack().encode(PUT))
  return send
}

/** Throws unless a client can decode the response. */
function skipResponse(code: number, items: ByteReader): void {
  if (code === RESPONSE.failed)
    return ok(decodeError(items.readBytes(), codec), 'a malformed error')
  if (code !== RESPONSE.answer) items.u53()
  if (code === RESPONSE.applied) items.u53()
  if (code === RESPONSE.leader) void [items.readBytes(), items.readBytes()]
  else if (code !== RESPONSE.progress) codec.decode(items.readBytes())
}
