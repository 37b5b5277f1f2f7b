import { constants, promises as fs } from 'node:fs'
import { join } from 'node:path'
import { lastValueFrom, mergeMap, range } from 'rxjs'
import { connect } from 'rxraft/kv'
import { allocAligned } from '../../../adapters/disk/alignedBuffer.ts'
import { nodeFileSystem } from '../../../adapters/disk/fileSystem.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import { httpCall } from '../stores/httpCall.ts'
import { kv } from '../stores/kv.ts'
import type { Suite } from '../suite.ts'

const MIB = 2 ** 20
const SERVERS = 3
/** MiB in a run. */
const COUNT = 200

const LOADS = [
  { name: '4 KiB', bytes: 4096, clients: 256 },
  { name: '1 MiB', bytes: MIB, clients: 4 },
]

export const largeValues: Suite = {
  name: 'large-values',
  about:
    'puts of 4 KiB and 1 MiB, compared with the disk alone, and elections during puts of 30 MB; needs Linux',
  onlyNamed: true,
  run: async ({ runs }, { directory }, print) => {
    const store = await kv(SERVERS, directory, ['--max-value', String(32 * MIB)])
    const client = connect({
      servers: store.clients.map((port) => `127.0.0.1:${port}`),
      timeout: 60_000,
    })
    const put = (count: number, bytes: number, clients: number) => {
      const value = new Uint8Array(bytes).fill(1)
      return lastValueFrom(
        range(count).pipe(mergeMap((i) => client.put(`key-${i % clients}`, value), clients)),
      )
    }
    const term = async (): Promise<number> => {
      const address = store.addresses[await store.leader()]!
      const { body } = await httpCall(address, { method: 'GET', path: '/status', body: '' })
      return (JSON.parse(body) as { term: number }).term
    }
    try {
      const suite = 'large-values'
      const found: Result[] = []
      for (const { name, bytes, clients } of LOADS) {
        const work = () => put((COUNT * MIB) / bytes, bytes, clients)
        const { values, baseline } = await compareWithDisk(work, runs, directory)
        const named = { suite, case: `${name}, ${clients} clients`, metric: 'throughput' }
        found.push(summarize({ ...named, unit: 'MB/s a log', values, baseline }))
      }
      const before = await term()
      await put(12 * runs, 30e6, 4)
      found.push(
        summarize({
          suite,
          case: '30 MB, 4 clients',
          metric: 'elections',
          unit: 'terms',
          values: [(await term()) - before],
          aim: { atMost: 0 },
        }),
      )
      print(formatResults(found))
      return found
    } finally {
      client.close()
      await store.stop()
    }
  },
}

/** Warms up, then measures the work and the disk in turns. */
async function compareWithDisk(work: () => Promise<unknown>, runs: number, directory: string) {
  await work()
  const [values, disk]: [number[], number[]] = [[], []]
  for (let run = 0; run < runs; run++) {
    values.push(await rateOf(work))
    disk.push(await measureDisk(directory))
  }
  return { values, baseline: { name: 'disk', values: disk } }
}

/** Megabytes a second of work that writes `COUNT` MiB. */
async function rateOf(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await work()
  return (COUNT * MIB) / 1000 / (performance.now() - began)
}

/** Writes one file for each server at once, because the servers share the disk too. */
async function measureDisk(directory: string): Promise<number> {
  const flags =
    constants.O_WRONLY | constants.O_CREAT | nodeFileSystem.durableFlag | nodeFileSystem.directFlag
  const block = allocAligned(MIB).fill(1)
  const write = async (path: string): Promise<void> => {
    const file = await fs.open(path, flags)
    for (let i = 0; i < COUNT; i++) await file.write(block)
    await file.close()
  }
  const paths = Array.from({ length: SERVERS }, (_, i) => join(directory, `disk-${i}`))
  const rate = await rateOf(() => Promise.all(paths.map(write)))
  await Promise.all(paths.map((path) => fs.rm(path)))
  return rate
}
