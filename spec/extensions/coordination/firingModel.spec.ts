// A plain model says which firings run. Seeded histories hold a server against it, and SQLite must answer its log alike.

import { combine } from 'rxraft'
import { coordinate, coordination, sqliteCoordination } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { seeded } from 'rxraft/testing'
import { timer } from 'rxjs'
import { expect, onTestFinished } from 'vitest'
import { temporaryPath } from '../../adapters/machine/support.ts'
import { itSampled } from '../../support/releaseTier.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { record } from './world.ts'

const SEEDS = Array.from({ length: Number(process.env['SEEDS'] ?? 12) }, (_, i) => i + 1)
const EVERY = 10_000
/** Each has a long run, and later an outage. No two events of the model come within 100 ms. */
const EPISODE = 130_000
const END = 3 * EPISODE + 6000

function historyOf(seed: number) {
  const random = seeded(seed)
  const pick = <T>(...items: T[]): T => items[Math.floor(random() * items.length)]!
  const outages = [0, 1, 2].map((i) => ({
    kind: (['servers', 'workers', 'pause'] as const)[(i + seed) % 3]!,
    from: i * EPISODE + 56_000,
    to: i * EPISODE + 56_500 + pick(1, 5, 10, 25, 30, 45) * 1000,
  }))
  const plans = (['skip', 'once', 'all'] as const).flatMap((missed) =>
    (['skip', 'wait', 'allow'] as const).map((overlap) => ({
      options: {
        missed,
        overlap,
        missedAfter: pick(2750, 14_750),
        delay: pick(0, 0, 3000, 9000, 13_000),
      },
      longRun: pick(1200, 12_500, 23_500),
    })),
  )
  return { outages, plans }
}

type History = ReturnType<typeof historyOf>
type Plan = History['plans'][number]

const lengthOf = ({ longRun }: Plan, due: number) => (due % EPISODE === EVERY ? longRun : 1200)

function model(plan: Plan, outages: History['outages']) {
  const { missed, missedAfter, overlap, delay } = plan.options
  const runs: number[] = []
  let [busyUntil, dropped] = [0, 0]
  for (let due = EVERY; due + delay < END; due += EVERY) {
    const time = due + delay
    const start = outages.find(({ from, to }) => from < time && time < to)?.to ?? time
    const late = start - time
    const isMissed = { skip: late >= missedAfter, once: late - EVERY >= missedAfter, all: false }
    const isSkipped = late === 0 ? busyUntil > time : late > EVERY && missed !== 'all'
    if (isMissed[missed] || (overlap === 'skip' && isSkipped)) dropped++
    else {
      runs.push(due)
      busyUntil = Math.max(busyUntil, start) + lengthOf(plan, due)
    }
  }
  return { plan, runs, dropped }
}

async function simulate({ outages, plans }: History) {
  const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
  const { clock, settle } = servers
  onTestFinished(servers.stop)
  servers.add('a', { machine: combine(coordination) })
  const commits = record(servers.watch('a', (node) => node.commits$))
  const start = () => (servers.start('a'), coordinate(servers.node('a')).queue<number>('q'))
  let queue = start()
  const runs = plans.map((): number[] => [])
  const work = () =>
    record(
      queue.work(
        ({ value, due }) => (
          runs[value]!.push(+due!),
          timer(lengthOf(plans[value]!, +due!), clock)
        ),
        { concurrency: 99 },
      ),
    )
  let worker = work()
  for (const [i, { options }] of plans.entries())
    await settle(queue.setSchedule(String(i), { every: EVERY }, i, options))
  for (const { kind, from, to } of outages) {
    clock.runUntil(from)
    if (kind === 'pause') await settle(queue.pause())
    else worker.stop()
    if (kind === 'servers') servers.crash('a')
    clock.runUntil(to - 500)
    if (kind === 'servers') queue = start()
    clock.runUntil(to)
    if (kind === 'pause') await settle(queue.resume())
    else worker = work()
  }
  clock.runUntil(END)
  const seen = (await settle(queue.schedules())).map(({ dropped }, i) => ({
    plan: plans[i],
    runs: runs[i]!.sort((a, b) => a - b),
    dropped: dropped ? dropped.missed + dropped.overlapped + dropped.replaced : 0,
  }))
  return { seen, log: [...new Map(commits.values.map((it) => [it.index, it])).values()] }
}

itSampled(SEEDS, 12)(
  'the firings of the model run, and all others are counted: seed %i',
  async (seed) => {
    const history = historyOf(seed)
    const { seen, log } = await simulate(history)
    for (const [i, plan] of history.plans.entries())
      expect(seen[i], JSON.stringify([plan, history.outages])).toEqual(model(plan, history.outages))

    const database = sqlite(temporaryPath(), sqliteCoordination)
    await database.open()
    onTestFinished(async () => database.close())
    await database.upgrade!(1)
    const results = await database.apply(log as never)
    const plain = (it: object) => JSON.stringify(structuredClone('result' in it && it.result))
    expect(results.map(plain)).toEqual(log.map(plain))
  },
)
