import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { exhaustMap, type Observable } from 'rxjs'
import { diskSpace } from 'rxraft/storage/file'
import type { Facts, Usage } from '../report.ts'
import { eachSecond, type FactSources } from './facts.ts'

/** Emits once a second how much this server holds. Leaves out what it cannot measure at the moment. */
export const watchSizes = (sources: FactSources): Observable<Partial<Facts>> =>
  eachSecond().pipe(
    exhaustMap(async () => {
      const parts = await Promise.allSettled([
        sources.measure?.(),
        filesOf(sources),
        diskOf(sources),
      ])
      return parts.reduce<Partial<Facts>>(
        (facts, part) => (part.status === 'fulfilled' ? { ...facts, ...part.value } : facts),
        { memory: memoryOf(sources) },
      )
    }),
  )

function memoryOf({ limits }: FactSources): Facts['memory'] {
  const { memory } = limits.usage()
  return { ...roundedUsage(memory), ...(memory.isHigh && { isHigh: true }) }
}

async function filesOf({ data }: FactSources): Promise<Partial<Facts>> {
  if (data === undefined) return {}
  const names = await readdir(data)
  const statsOf = async (kind: RegExp) =>
    Promise.all(names.filter((name) => kind.test(name)).map(async (name) => stat(join(data, name))))
  const [segments, snapshots] = await Promise.all([
    statsOf(/\.log$/),
    statsOf(/^snapshot-\d+\.(snap|state)$/),
  ])
  const newest = snapshots.sort((a, b) => b.mtimeMs - a.mtimeMs)[0]
  return {
    stored: rounded([...segments, ...snapshots].reduce((sum, { size }) => sum + size, 0)),
    ...(newest && { snapshotAt: Math.round(newest.mtimeMs), snapshotBytes: newest.size }),
  }
}

/** The file system or `--max-disk`, whichever has less space left. */
async function diskOf({ data, limits }: FactSources): Promise<Partial<Facts>> {
  if (data === undefined) return {}
  const space = await diskSpace(data)
  const { disk } = limits.usage()
  const isLimited = disk !== null && disk.limit - disk.used < (space?.free ?? Infinity)
  const usage = isLimited ? disk : space && { used: space.size - space.free, limit: space.size }
  return usage === undefined ? {} : { disk: roundedUsage(usage) }
}

/** Small changes are not worth a report. */
const rounded = (bytes: number): number => Number(bytes.toPrecision(2))

function roundedUsage({ used, limit }: Usage): Usage {
  const step = Math.min(1e6, limit / 100 || 1)
  return { used: Number((Math.round(used / step) * step).toPrecision(3)), limit }
}
