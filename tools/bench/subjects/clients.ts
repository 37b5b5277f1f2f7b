/** Many clients of rxraft/kv in one process outside of the cluster. They share one connection to the leader. */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type StoreClient } from 'rxraft/kv'
import { fail } from '../harness/load.ts'
import { Meter } from '../harness/meter.ts'
import { runWorker, type RunningSubject, type WorkerConfig } from '../harness/worker.ts'
import { isPut, KEYS, keyOf, type TrafficResult, type Traffic } from '../traffic.ts'

/** Time until a new load runs evenly, in ms. */
const SETTLE_MS = 300

function start({ members }: WorkerConfig): Promise<RunningSubject> {
  const servers = members.map(({ port }) => `127.0.0.1:${port}`)
  return Promise.resolve({
    leads: true,
    actions: {
      fill: (bytes) => fill(servers, bytes as number),
      serve: (given) => {
        const { traffic, seconds } = given as { traffic: Traffic; seconds: number }
        return measure(servers, traffic, seconds)
      },
    },
  })
}

async function fill(servers: readonly string[], bytes: number): Promise<void> {
  const store = connect({ servers })
  const value = new Uint8Array(bytes).fill(120)
  const puts = Array.from({ length: KEYS }, (_, i) => i).map(
    (i) =>
      new Promise<void>((complete, error) =>
        store.put(keyOf(i), value).subscribe({ complete, error }),
      ),
  )
  await Promise.all(puts)
  store.close()
}

async function measure(
  servers: readonly string[],
  traffic: Traffic,
  seconds: number,
): Promise<TrafficResult> {
  const { clients } = traffic
  // One connection serves a whole program best: a second one costs more than it brings.
  const store = connect({ servers })
  const meter = new Meter()
  const value = new Uint8Array(traffic.bytes).fill(120)
  const all = Array.from({ length: clients }, (_, i) => drive(store, i, traffic, value, meter))
  await sleep(SETTLE_MS)
  meter.begin()
  await sleep(seconds * 1000)
  const { rate, p50, p99, p999, max } = meter.end()
  meter.stop()
  await Promise.all(all)
  store.close()
  return { rate, p50, p99, p999, max }
}

/** Sends one request after the other until the meter stops. */
function drive(
  store: StoreClient,
  client: number,
  traffic: Traffic,
  value: Uint8Array,
  meter: Meter,
): Promise<void> {
  return new Promise((done) => {
    let turn = client
    let began = 0
    const complete = (): void => {
      const now = performance.now()
      meter.sample(now - began)
      meter.count++
      if (meter.isOn) next(now)
      else done()
    }
    const next = (now: number): void => {
      began = now
      const key = keyOf(Math.floor(Math.random() * KEYS))
      if (isPut(traffic, turn++)) store.put(key, value).subscribe({ complete, error: fail })
      else store.get(key).subscribe({ complete, error: fail })
    }
    next(performance.now())
  })
}

runWorker(start)
