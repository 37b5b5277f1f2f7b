import { launch } from '../harness/server.ts'
import { kv } from '../stores/kv.ts'
import type { MeasuredStore, TrafficResult, Traffic } from '../traffic.ts'

/** Warm-up for the JIT compiler, a second each. */
const WARM_UP: readonly Traffic[] = (['put', 'get', 'put', 'get'] as const).map((kind) => {
  return { kind, clients: 256, bytes: 64 }
})

/** Starts three rxraft servers on loopback, and clients of rxraft/kv in a process of their own. */
export async function client(directory: string): Promise<MeasuredStore> {
  const store = await kv(3, directory)
  const members = store.clients.map((port, i) => ({ id: `s${i + 1}`, port }))
  const config = { id: 'clients', members, joins: false, directory, mode: '' }
  const process = launch({ name: 'clients', script: 'clients.ts', mode: '' }, config, { directory })
  const stop = async (): Promise<void> => {
    await process.stop()
    await store.stop()
  }
  const measure = async (traffic: Traffic, seconds: number): Promise<TrafficResult> =>
    (await process.call('act', 'serve', { traffic, seconds })) as TrafficResult
  const fill = async (bytes: number): Promise<void> => {
    await process.call('act', 'fill', bytes)
  }
  try {
    await store.leader()
    await process.call('start')
    await fill(64)
    for (const traffic of WARM_UP) await measure(traffic, 1)
    return { name: 'rxraft', fill, measure, stop }
  } catch (error) {
    await stop()
    throw error
  }
}
