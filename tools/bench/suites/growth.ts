import { readFileSync } from 'node:fs'
import { lastValueFrom, mergeMap, range } from 'rxjs'
import { connect } from 'rxraft/kv'
import { formatResults } from '../report/format.ts'
import { summarize } from '../report/report.ts'
import { kv } from '../stores/kv.ts'
import type { Suite } from '../suite.ts'

const VALUE = new Uint8Array(4096).fill(1)
const OUTSTANDING = 256

export const growth: Suite = {
  name: 'growth',
  about: 'puts of 4 KiB into a state that grows to 1 GB, compared with one of 10 MB; needs Linux',
  onlyNamed: true,
  run: async ({ isQuick, runs }, { directory }, print) => {
    const puts = isQuick ? 100_000 : 250_000
    const pairs = []
    for (let run = 0; run < runs; run++) {
      pairs.push({
        small: await measure(directory, puts, 2_500),
        large: await measure(directory, puts, puts),
      })
    }
    const written = {
      suite: 'growth',
      metric: 'written',
      unit: 'bytes a byte',
      aim: { atMost: 1.5 },
    }
    const found = [
      summarize({
        suite: 'growth',
        case: 'growing',
        metric: 'throughput',
        unit: '× at 10 MB',
        values: pairs.map(({ small, large }) => small.ms / large.ms),
      }),
      summarize({ ...written, case: '10 MB', values: pairs.map(({ small }) => small.written) }),
      summarize({ ...written, case: 'growing', values: pairs.map(({ large }) => large.written) }),
    ]
    print(formatResults(found))
    return found
  },
}

/** Times the last 40 % of the puts, and counts what a server writes during all of them. */
async function measure(directory: string, puts: number, keys: number) {
  const store = await kv(3, directory)
  const client = connect({
    servers: store.clients.map((port) => `127.0.0.1:${port}`),
    timeout: 60_000,
  })
  const put = (from: number, count: number) =>
    lastValueFrom(
      range(from, count).pipe(mergeMap((i) => client.put(`key-${i % keys}`, VALUE), OUTSTANDING)),
    )
  try {
    await store.leader()
    await put(0, 0.6 * puts)
    const start = performance.now()
    await put(0.6 * puts, 0.4 * puts)
    const ms = performance.now() - start
    const bytes = store.pids().reduce((sum, pid) => sum + writtenBy(pid), 0)
    return { ms, written: bytes / (3 * puts * VALUE.length) }
  } finally {
    client.close()
    await store.stop()
  }
}

const writtenBy = (pid: number): number =>
  Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1])
