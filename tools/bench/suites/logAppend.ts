import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Subject } from 'rxjs'
import { file } from 'rxraft/storage/file'
import type { Save } from 'rxraft'
import { append, emptyLog } from '../../../lib/protocol/log.ts'
import { Meter, type Measurement } from '../harness/meter.ts'
import { packed, type Packed } from './lib/reducers.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Suite } from '../suite.ts'
import { perSecond } from '../timing.ts'

const ENTRIES = [1, 256, 4096]

/** Batches after which the log in memory starts again empty. */
const MAX_BATCHES = 10_000

export const logAppend: Suite = {
  name: 'log-append',
  about:
    'appends batches of 64 B entries to the log in memory, and durably to the log on disk, one save at a time',
  run: async ({ runs, seconds }, { directory }, print) => {
    const found: Result[] = []
    for (const count of ENTRIES) {
      const inMemory = Array.from({ length: runs }, () =>
        appendInMemory(packed(count), seconds / 4),
      )
      const onDisk: Measurement[] = []
      for (let run = 0; run < runs; run++) {
        onDisk.push(await appendOnDisk(packed(count), directory, seconds))
      }
      found.push(...report(count, inMemory, onDisk))
    }
    print(formatResults(found))
    return found
  },
}

function report(count: number, inMemory: number[], onDisk: readonly Measurement[]): Result[] {
  const named = { suite: 'log-append', case: `batches of ${count}` }
  const rates = onDisk.map(({ rate }) => rate * count)
  return [
    summarize({ ...named, metric: 'memory', unit: 'batches/s', values: inMemory }),
    summarize({ ...named, metric: 'disk', unit: 'entries/s', values: rates }),
    summarize({ ...named, metric: 'disk p50', unit: 'ms', values: onDisk.map(({ p50 }) => p50) }),
    summarize({ ...named, metric: 'disk p99', unit: 'ms', values: onDisk.map(({ p99 }) => p99) }),
  ]
}

function appendInMemory({ count, bytes }: Packed, seconds: number): number {
  let log = emptyLog()
  const one = (): void => {
    if (log.length === MAX_BATCHES) log = emptyLog()
    log = append(log, [{ index: log.lastIndex + 1, term: 1, kind: 'command', count, bytes }])
  }
  return perSecond(one, seconds)
}

/** Appends one batch after the other, each once the previous one is durable. */
async function appendOnDisk(
  { count, bytes }: Packed,
  directory: string,
  seconds: number,
): Promise<Measurement> {
  const home = mkdtempSync(join(directory, 'append-'))
  const requests$ = new Subject<Save>()
  const meter = new Meter()
  let sequence = 0
  let began = 0
  const save = (): void => {
    const index = sequence++ * count + 1
    began = performance.now()
    const batches = [{ index, term: 1, kind: 'command', count, bytes }] as const
    requests$.next({ type: 'save', sequence, term: 1, vote: undefined, batches })
  }
  try {
    return await new Promise<Measurement>((done, fail) => {
      let measured: Measurement | undefined
      const next = (): void => {
        if (meter.isOn) return save()
        measured = meter.end()
        requests$.complete()
      }
      file(home)(requests$).subscribe({
        next: ({ type }) => {
          if (type === 'restored') {
            meter.begin()
            setTimeout(() => meter.stop(), seconds * 1000)
            next()
          } else if (type === 'saved') {
            meter.sample(performance.now() - began)
            meter.count++
            next()
          }
        },
        error: fail,
        complete: () => done(measured!),
      })
    })
  } finally {
    rmSync(home, { recursive: true, force: true })
  }
}
