// Three servers in one process, with files and TCP. Prints as JSON what each kind of call costs all of them together.
import { createHook, executionAsyncResource } from 'node:async_hooks'
import fs from 'node:fs'
import { Session } from 'node:inspector/promises'
import { Socket } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import threads from 'node:worker_threads'
import { firstValueFrom, share } from 'rxjs'
import { combine, raft, type Machine } from 'rxraft'
import { connect } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { coordinate, coordination, serveCoordination } from 'rxraft/coordination'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'
import { ALLOW_ALL } from '../../support/allowAll.ts'

export type Costs = Record<
  'messages' | 'fileWrites' | 'wakeUps' | 'timers' | 'steps' | 'calls',
  number
>

const [directory, clientPort, ...ports] = process.argv.slice(2)
const SAMPLES = 21
const PATIENCE_MS = 600_000
const VALUE = 'x'.repeat(64)

const profiler = new Session()
profiler.connect()
await profiler.post('Profiler.enable')
await profiler.post('Profiler.startPreciseCoverage', { callCount: true })

let counted = { messages: 0, wakeUps: 0, timers: 0 }

createHook({
  init(_, type) {
    if (type !== 'Timeout' && type !== 'Immediate') return
    // A timer that sets itself again belongs to no call.
    if (executionAsyncResource().constructor.name !== 'Timeout') counted.timers++
  },
}).enable()

// A client and its server write each frame by itself.
const writeTo = Reflect.get(Socket.prototype, 'write') as (...args: unknown[]) => boolean
Socket.prototype.write = function (this: Socket, ...args: unknown[]) {
  if ([this.localPort, this.remotePort].includes(Number(clientPort))) counted.messages++
  return writeTo.apply(this, args)
}

const { notify } = Atomics
Atomics.notify = (array: Int32Array | BigInt64Array, index: number) => {
  counted.wakeUps++
  return notify(array as Int32Array, index)
}

/** Each thread counts its writes here. */
const fileWrites = new Int32Array(new SharedArrayBuffer(4))
function countWrites(system: typeof fs, count: Int32Array): void {
  const { writeSync } = system
  system.writeSync = ((...args: Parameters<typeof writeSync>) => {
    Atomics.add(count, 0, 1)
    return writeSync(...args)
  }) as typeof writeSync
}
countWrites(fs, fileWrites)
threads.setEnvironmentData('fileWrites', fileWrites)
threads.Worker = class extends threads.Worker {
  constructor(program: string | URL, options?: threads.WorkerOptions) {
    const count = "require('node:worker_threads').getEnvironmentData('fileWrites')"
    super(`(${String(countWrites)})(require('node:fs'), ${count});${String(program)}`, options)
  }
}

// The clock moves only between turns: after a write that seemed slow, a stopped clock would keep the disk late for good.
const realNow = performance.now.bind(performance)
let now = realNow()
const clock = setInterval(() => (now = realNow()), 1)
performance.now = () => now

const last: Machine<string, string, null> = { initial: '', apply: (_, value) => [value, null] }
const peers = Object.fromEntries(ports.map((port, i) => [`s${i}`, `127.0.0.1:${port}`]))
const nodes = Object.entries(peers).map(([id, listen]) =>
  raft({
    id,
    members: Object.keys(peers),
    machine: combine({ last, ...coordination }, { main: 'last' }),
    storage: file(`${directory}/${id}`),
    transport: tcp({ id, cluster: 'costs', listen, peers, idleTimeout: PATIENCE_MS }),
    heartbeat: 1_000,
    electionTimeout: [3_000, 4_000],
    proposeTimeout: PATIENCE_MS,
    queryTimeout: PATIENCE_MS,
    strict: false,
  }),
)
for (const node of nodes) node.connect()
await Promise.all(nodes.map((node) => node.ready()))
await Promise.all(nodes.map((node) => node.apply(VALUE)))

// No heartbeat and no other periodic work falls due from here on, however slow the host is.
clearInterval(clock)
// The timers that sync the bookmark and find a disk late ask no clock, and each would wake a thread.
const realTimeout = setTimeout
globalThis.setTimeout = ((work: () => void, ms = 0) =>
  realTimeout(work, ms < 100 ? ms : PATIENCE_MS)) as typeof setTimeout

const leaderId = (await firstValueFrom(nodes[0]!.leader$))!.id
const leader = nodes.find(({ id }) => id === leaderId)!
const follower = nodes.find(({ id }) => id !== leaderId)!

/** The calls of Node's own functions are left out, because they differ between its versions. */
async function takeCosts(): Promise<Costs> {
  const { result } = await profiler.post('Profiler.takePreciseCoverage')
  const costs = { ...counted, fileWrites: Atomics.exchange(fileWrites, 0, 0), steps: 0, calls: 0 }
  counted = { messages: 0, wakeUps: 0, timers: 0 }
  for (const { url, functions } of result) {
    if (!url.includes('/dist/')) continue
    for (const { functionName, ranges } of functions) {
      costs.calls += ranges[0]!.count
      if (functionName === 'endTurn') costs.steps += ranges[0]!.count
      // An operator that counts would switch on the checks of the transport.
      if (/^addressed\d*$/.test(functionName)) costs.messages += ranges[0]!.count
    }
  }
  return costs
}

/** The order in which disks and sockets answer differs a little, so each count is the median of its samples. */
async function costsOf(call: () => Promise<unknown>): Promise<Costs> {
  const samples: Costs[] = []
  for (let i = 0; i < SAMPLES; i++) {
    await call()
    // What is left of a call falls into the next sample.
    await setImmediate()
    counted.timers--
    samples.push(await takeCosts())
  }
  const medianOf = (name: string) =>
    samples.map((it) => it[name as keyof Costs]).sort((a, b) => a - b)[SAMPLES >> 1]
  return Object.fromEntries(Object.keys(samples[0]!).map((it) => [it, medianOf(it)])) as Costs
}

function costsOfJob(shop: ReturnType<typeof coordinate>, name: string): Promise<Costs> {
  const queue = shop.queue<string, null>(name)
  const done$ = queue.work(() => null).pipe(share())
  done$.subscribe()
  return costsOf(() => Promise.all([firstValueFrom(done$), queue.add(VALUE)]))
}

const write = () => follower.apply(VALUE)
const options = { timeout: PATIENCE_MS, sessionTimeout: PATIENCE_MS }
const onFollower = {
  'one write': await costsOf(write),
  '256 writes at once': await costsOf(() => Promise.all(Array.from({ length: 256 }, write))),
  'one job': await costsOfJob(coordinate(follower, options), 'mails'),
}

const listen = `127.0.0.1:${clientPort}`
const link = { cluster: 'costs', idleTimeout: PATIENCE_MS }
const { watch } = serveCoordination(leader)
const notice$ = serveClients(leader, { allow: ALLOW_ALL, ...link, listen, watch }).pipe(share())
notice$.subscribe()
await firstValueFrom(notice$)
const client = connect({ ...link, servers: [listen], strict: false })
const ofClient = {
  "a client's write": await costsOf(() => client.apply(VALUE)),
  "a client's job": await costsOfJob(coordinate(client, options), 'letters'),
}

console.log(JSON.stringify({ ...onFollower, ...ofClient }))
process.exit()
