// Three servers in one process, with files and TCP. Prints as JSON what each kind of call costs all of them together.
import fs from 'node:fs'
import { Session } from 'node:inspector/promises'
import { setImmediate } from 'node:timers/promises'
import threads from 'node:worker_threads'
import { firstValueFrom, pipe, share, tap } from 'rxjs'
import { combine, raft, type Machine } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'

export type Costs = Record<'messages' | 'fileWrites' | 'wakeUps' | 'steps' | 'calls', number>

const [directory, ...ports] = process.argv.slice(2)
const SAMPLES = 21
const PATIENCE_MS = 600_000
const VALUE = 'x'.repeat(64)

const profiler = new Session()
profiler.connect()
await profiler.post('Profiler.enable')
await profiler.post('Profiler.startPreciseCoverage', { callCount: true })

let counted = { messages: 0, wakeUps: 0 }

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
    transport: pipe(
      tap(() => counted.messages++),
      tcp({ id, cluster: 'costs', listen, peers, idleTimeout: PATIENCE_MS }),
    ),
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
const follower = nodes.find(({ id }) => id !== leaderId)!

/** The calls of Node's own functions are left out, because they differ between its versions. */
async function takeCosts(): Promise<Costs> {
  const { result } = await profiler.post('Profiler.takePreciseCoverage')
  const costs = { ...counted, fileWrites: Atomics.exchange(fileWrites, 0, 0), steps: 0, calls: 0 }
  counted = { messages: 0, wakeUps: 0 }
  for (const { url, functions } of result) {
    if (!url.includes('/dist/')) continue
    for (const { functionName, ranges } of functions) {
      costs.calls += ranges[0]!.count
      if (functionName === 'endTurn') costs.steps += ranges[0]!.count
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
    samples.push(await takeCosts())
  }
  const medianOf = (name: string) =>
    samples.map((it) => it[name as keyof Costs]).sort((a, b) => a - b)[SAMPLES >> 1]
  return Object.fromEntries(Object.keys(samples[0]!).map((it) => [it, medianOf(it)])) as Costs
}

const write = () => follower.apply(VALUE)
const one = await costsOf(write)
const many = await costsOf(() => Promise.all(Array.from({ length: 256 }, write)))

const options = { timeout: PATIENCE_MS, sessionTimeout: PATIENCE_MS }
const queue = coordinate(follower, options).queue<string, null>('mails')
const done$ = queue.work(() => null).pipe(share())
done$.subscribe()
const job = await costsOf(() => Promise.all([firstValueFrom(done$), queue.add(VALUE)]))

console.log(JSON.stringify({ 'one write': one, '256 writes at once': many, 'one job': job }))
process.exit()
