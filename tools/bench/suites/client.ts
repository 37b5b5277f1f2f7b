import { launch } from '../harness/server.ts'
import { kv } from '../stores/kv.ts'
import { ONE_WRITER, type MeasuredStore, type TrafficResult, type Traffic } from '../traffic.ts'

/** The least calls of each traffic. V8 optimizes a function after thousands of runs, and most of ours run once for a batch. */
const WARM_UP: readonly (readonly [Traffic, number])[] = [
  [{ ...ONE_WRITER, clients: 256 }, 20_000],
  [{ ...ONE_WRITER, kind: 'get', clients: 256 }, 20_000],
  [{ ...ONE_WRITER, kind: 'get' }, 2_000],
  [ONE_WRITER, 6_000],
]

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
  const warmUp = async (): Promise<void> => {
    for (const [traffic, calls] of WARM_UP)
      for (let done = 0; done < calls;) done += (await measure(traffic, 1)).rate
  }
  try {
    await store.leader()
    await process.call('start')
    return { name: 'rxraft', fill, measure, warmUp, stop }
  } catch (error) {
    await stop()
    throw error
  }
}
