/**
 * Three nodes in one process, with files and TCP. They make each kind of call many times, one after the other, and print
 * the messages for each. `hostname()` separates the kinds, because tools outside the process can see that call.
 */
import { hostname } from 'node:os'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { firstValueFrom, pipe, share, tap } from 'rxjs'
import { combine, raft, type Machine } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'

export interface CountedConfig {
  readonly directory: string
  readonly ports: readonly number[]
  readonly calls: number
}

const { directory, ports, calls } = JSON.parse(process.argv[2]!) as CountedConfig

/** Long enough for a process that runs 50 times slower, and so that heartbeats add little. */
const [HEARTBEAT_MS, PATIENCE_MS] = [5_000, 600_000]
const VALUE = 'x'.repeat(64)

const last: Machine<string, string, null, null, string> = {
  initial: '',
  apply: (_, value) => [value, null],
  query: (value) => value,
}

const peers = Object.fromEntries(ports.map((port, i) => [`s${i + 1}`, `127.0.0.1:${port}`]))
const timeouts = {
  connectTimeout: PATIENCE_MS,
  helloTimeout: PATIENCE_MS,
  idleTimeout: PATIENCE_MS,
}
let messages = 0

const nodes = Object.entries(peers).map(([id, listen]) =>
  raft({
    id,
    members: Object.keys(peers),
    machine: combine({ last, ...coordination }, { main: 'last' }),
    storage: file(join(directory, id)),
    transport: pipe(
      tap(() => messages++),
      tcp({ id, cluster: 'bench', listen, peers, ...timeouts }),
    ),
    heartbeat: HEARTBEAT_MS,
    electionTimeout: [3 * HEARTBEAT_MS, 5 * HEARTBEAT_MS],
    proposeTimeout: PATIENCE_MS,
    queryTimeout: PATIENCE_MS,
    diskStall: Infinity,
    log: false,
    strict: false,
  }),
)
for (const node of nodes) node.connect()
await nodes[0]!.apply(VALUE)

const leaderId = (await firstValueFrom(nodes[0]!.leader$))!.id
const leader = nodes.find(({ id }) => id === leaderId)!
const follower = nodes.find(({ id }) => id !== leaderId)!

/** Waits until every node has applied all, so that no work of one call falls into the next. */
async function everywhere(call: Promise<unknown>): Promise<void> {
  await call
  const atLeast = (await firstValueFrom(leader.status$)).lastIndex
  for (const node of nodes) await firstValueFrom(node.readIndex({ consistency: { atLeast } }))
  await setImmediate()
}

async function count(kind: string, call: () => Promise<unknown>): Promise<void> {
  for (let i = 0; i < calls / 4; i++) await call()
  const before = messages
  hostname()
  for (let i = 0; i < calls; i++) await call()
  hostname()
  console.log(JSON.stringify([kind, (messages - before) / calls]))
}

await count('commit on the leader', () => everywhere(leader.apply(VALUE)))
await count('commit on a follower', () => everywhere(follower.apply(VALUE)))
await count('read on the leader', () => firstValueFrom(leader.query(null)))
await count('read on a follower', () => firstValueFrom(follower.query(null)))

const options = { timeout: PATIENCE_MS, sessionTimeout: PATIENCE_MS }
const queue = coordinate(follower, options).queue<string, null>('mails')
const done$ = queue.work(() => null).pipe(share())
done$.subscribe()
await count('job on a follower', () =>
  everywhere(Promise.all([firstValueFrom(done$), queue.add(VALUE)])),
)
process.exit()
