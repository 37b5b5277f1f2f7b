import { Agent } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { Meter, type Measurement } from '../harness/meter.ts'
import { formatResults } from '../report/format.ts'
import { published } from '../report/published.ts'
import { summarize, type Result } from '../report/report.ts'
import { httpCall } from '../stores/httpCall.ts'
import { kv } from '../stores/kv.ts'
import type { Store } from '../stores/store.ts'
import type { Suite } from '../suite.ts'

const CLIENTS = [1, 10, 50, 100, 150, 200]

const VALUE = 'x'.repeat(64)

/** Target of the ratio to the published throughput of fluree/raft, for three servers and the most clients. */
const MIN_RATIO = 15

/** Seconds. Responses arrive in waves: a shorter run has too few of them. */
const MIN_SECONDS = 1

export const http: Suite = {
  name: 'http',
  about:
    'puts of 64 B over the HTTP API; each client has one connection, and one request in flight',
  run: async ({ isQuick, runs, seconds, warmup, servers }, { directory }, print) => {
    const found: Result[] = []
    for (const size of servers) {
      const store = await kv(size, directory)
      try {
        const leader = store.addresses[await store.leader()]!
        await load(store, leader, 50, warmup)
        const cases = (isQuick ? [1, 200] : CLIENTS).map((clients) => ({ clients, all: none() }))
        for (let run = 0; run < runs; run++) {
          for (const { clients, all } of cases) {
            all.push(await load(store, leader, clients, Math.max(seconds, MIN_SECONDS)))
          }
        }
        const figures = cases.flatMap(({ clients, all }) => report(size, clients, all))
        print(formatResults(figures))
        found.push(...figures)
      } finally {
        await store.stop()
      }
    }
    return found
  },
}

const none = (): Measurement[] => []

function report(size: number, clients: number, all: readonly Measurement[]): Result[] {
  const named = { suite: 'http', case: `${size} servers, ${clients} clients` }
  const rates = all.map(({ rate }) => rate)
  const theirs = published[size]?.[clients]
  const baseline = theirs && {
    baseline: { name: 'fluree/raft as published', values: all.map(() => theirs) },
  }
  const aim = size === 3 && clients === 200 ? { atLeast: MIN_RATIO } : undefined
  return [
    summarize({ ...named, metric: 'throughput', unit: 'ops/s', values: rates, ...baseline, aim }),
    summarize({ ...named, metric: 'p50', unit: 'ms', values: all.map(({ p50 }) => p50) }),
    summarize({ ...named, metric: 'p99', unit: 'ms', values: all.map(({ p99 }) => p99) }),
    summarize({
      ...named,
      metric: 'cpu clients',
      unit: 'cores',
      values: all.map(({ cpu }) => cpu),
    }),
  ]
}

/** Lets clients write to the leader, each to its own key, one request after the other. */
async function load(
  store: Store,
  address: string,
  clients: number,
  seconds: number,
): Promise<Measurement> {
  const agent = new Agent({ keepAlive: true, maxSockets: clients })
  const meter = new Meter()
  const client = async (i: number): Promise<void> => {
    const put = store.put(`key-${i}`, VALUE)
    while (meter.isOn) {
      const began = performance.now()
      const { status } = await httpCall(address, put, agent)
      if (status !== 200) throw new Error(`the server answered a put with status ${status}`)
      meter.sample(performance.now() - began)
      meter.count++
    }
  }
  const all = Promise.all(Array.from({ length: clients }, (_, i) => client(i)))
  await Promise.race([all, sleep(SETTLE_MS)])
  meter.begin()
  await Promise.race([all, sleep(seconds * 1000)])
  const measured = meter.end()
  meter.stop()
  await all
  agent.destroy()
  return measured
}

/** Time until all clients are connected and the load runs evenly. */
const SETTLE_MS = 300
