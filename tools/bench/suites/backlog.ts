import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { BehaviorSubject, firstValueFrom, lastValueFrom, take } from 'rxjs'
import { combine, raft, restoreCluster } from 'rxraft'
import { coordinate, coordination, sqliteCoordination, type Queue } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { file } from 'rxraft/storage/file'
import { formatResults } from '../report/format.ts'
import { summarize, type Aim, type Result } from '../report/report.ts'
import type { Suite } from '../suite.ts'

const DAY = 86_400_000
const [BATCH, PAGE, DELAY] = [1000, 100, 200]
/** The queue keeps about this many done jobs on a full server: 1 MiB of them. */
const KEPT = 2100

type Kind = 'memory' | 'SQLite'
type Server = ReturnType<typeof start>
/** Runs `work`, and reports its time and the processor time of this process. */
type Measure = (
  metric: string,
  runs: number,
  work: () => Promise<unknown>,
  less?: number,
  aim?: Aim,
) => Promise<void>

export const backlog: Suite = {
  name: 'backlog',
  about:
    'one server with many jobs: pages, a restore, the delay of another queue, and the limit of memory',
  onlyNamed: true,
  run: async ({ jobs, runs }, { directory: parent }, print) => {
    const results: Result[] = []
    for (const count of jobs) {
      for (const kind of ['memory', 'SQLite'] as const) {
        const directory = mkdtempSync(join(parent, 'backlog-'))
        const measure = measurer(`${kind}, ${count} jobs`, (found) => {
          results.push(...found)
          print(formatResults(found))
        })
        try {
          await measureAll(kind, count, directory, runs, measure)
        } finally {
          rmSync(directory, { recursive: true })
        }
      }
    }
    return results
  },
}

const measurer =
  (name: string, report: (results: Result[]) => void): Measure =>
  async (metric, runs, work, less = 0, aim) => {
    const [wall, cpu]: [number[], number[]] = [[], []]
    for (let run = 0; run < runs; run++) {
      const [begun, before] = [performance.now(), process.cpuUsage()]
      await work()
      const { user, system } = process.cpuUsage(before)
      wall.push(performance.now() - begun - less)
      cpu.push((user + system) / 1000)
    }
    const named = { suite: 'backlog', case: name, metric }
    report([
      summarize({ ...named, unit: 'ms', values: wall, aim }),
      summarize({ ...named, metric: `${metric}, cpu`, unit: 'ms', values: cpu }),
    ])
  }

function start(kind: Kind, directory: string) {
  const full$ = new BehaviorSubject(false)
  const options = { id: 'a', storage: file(join(directory, 'log')), full$, log: false } as const
  const node =
    kind === 'memory'
      ? raft({ ...options, machine: combine(coordination) })
      : raft({ ...options, machine: sqlite(join(directory, 'jobs.db'), sqliteCoordination) })
  node.connect()
  const shop = coordinate(node, { timeout: 600_000 })
  return { node, full$, news: shop.queue<number>('news'), sms: shop.queue<number>('sms') }
}

async function measureAll(
  kind: Kind,
  count: number,
  directory: string,
  runs: number,
  measure: Measure,
): Promise<void> {
  await daysAgo(3, async () => {
    const { node, news } = start(kind, join(directory, 'old'))
    try {
      await fill(news, count)
      await pages(news, count, runs, measure)
      await restore(node.backup({ timeout: 600_000 }), join(directory, 'new'))
    } finally {
      await node.stop({ timeout: 60_000 })
    }
  })
  const server = start(kind, join(directory, 'new'))
  try {
    await overdue(server, runs, measure)
    if (kind === 'memory') await giveWay(server, count, measure)
  } finally {
    await server.node.stop({ timeout: 60_000 })
  }
}

const { now } = Date

/** Sets back the clock that jobs read. A restore takes its time from `new Date()`, and so happens today. */
async function daysAgo(days: number, work: () => Promise<void>): Promise<void> {
  Date.now = () => now() - days * DAY
  await work().finally(() => (Date.now = now))
}

const restore = (backup: AsyncIterable<Uint8Array>, directory: string) =>
  restoreCluster(file(join(directory, 'log')), { id: 'a', backup })

/** Adds jobs that are all due in two days. */
async function fill(queue: Queue<number>, count: number): Promise<void> {
  const runAt = new Date(Date.now() + 2 * DAY)
  for (let i = 0; i < count; i += BATCH) {
    const length = Math.min(BATCH, count - i)
    await queue.addAll(Array.from({ length }, (_, k) => ({ value: i + k, runAt })))
  }
}

async function pages(queue: Queue<number>, count: number, runs: number, measure: Measure) {
  const middle = Math.floor(count / 2)
  const after = (await queue.jobs('delayed', { offset: middle, limit: 1 }))[0]!.cursor
  const places = {
    'first page': {},
    'middle page by cursor': { after },
    'middle page by offset': { offset: middle },
    'last page by offset': { offset: Math.max(0, count - PAGE) },
  }
  for (const [metric, place] of Object.entries(places))
    await measure(metric, runs, () => queue.jobs('delayed', { ...place, limit: PAGE }))
}

async function overdue({ node, news, sms }: Server, runs: number, measure: Measure) {
  await node.ready()
  await measure('first overdue job after a restore', 1, () => firstValueFrom(news.work(() => null)))
  const worker = sms.work(() => null).subscribe()
  const waitForSms = async (): Promise<void> => {
    await sms.result(await sms.add(0, { delay: DELAY }))
  }
  // In memory, the backlog can end before all runs have.
  const left = (await news.counts()).delayed
  await measure(`lateness of another queue, ${left} overdue`, 1, waitForSms, DELAY, {
    atMost: 1000,
  })
  await measure('lateness in further runs', runs, waitForSms, DELAY, { atMost: 1000 })
  worker.unsubscribe()
}

async function giveWay({ news, full$ }: Server, count: number, measure: Measure) {
  const { completed } = await news.counts()
  const worked$ = news.work(() => null, { concurrency: BATCH, keep: count })
  await lastValueFrom(worked$.pipe(take(count - completed)))
  await measure('done jobs give way', 1, async () => {
    full$.next(true)
    while ((await news.counts()).done > KEPT) await sleep(50)
  })
}
