import { mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { AIMED_ROWS, AIMS_AGAINST_ETCD } from '../aims.ts'
import {
  actAll,
  fill,
  launchAll,
  nextSnapshots,
  startAll,
  underLoad,
  using,
} from '../harness/applications.ts'
import { installEtcdClient } from '../harness/libraries.ts'
import { freePorts } from '../../rig/ports.ts'
import type { Environment, Server } from '../harness/server.ts'
import {
  allSingleCalls,
  IN_A_THREAD,
  WARM_UP_CALLS,
  writesInThread,
  type Counts,
  type Figures,
} from '../harness/singleCalls.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import { etcd, etcdIsMissing } from '../stores/etcd.ts'
import type { Suite } from '../suite.ts'

const COUNTS: Counts = { calls: 150, warmUpCalls: WARM_UP_CALLS }
const QUICK_COUNTS: Counts = { calls: 30, warmUpCalls: 300 }

interface Run {
  readonly rows: number
  readonly seconds: number
  readonly warmup: number
  readonly counts: Counts
  readonly environment: Environment
}

export const application: Suite = {
  name: 'application',
  about: 'three processes with a node each, compared with three that each call a member of etcd',
  notQuick: true,
  run: async ({ isQuick, runs, seconds, warmup, rows: sizes }, environment, print) => {
    const missing = etcdIsMissing()
    if (missing !== undefined) print(missing)
    const all = sizes.map((rows) => ({ rows, own: [] as Figures[], theirs: [] as Figures[] }))
    for (let run = 0; run < runs; run++) {
      for (const { rows, own, theirs } of all) {
        const one = { rows, seconds, warmup, counts: isQuick ? QUICK_COUNTS : COUNTS, environment }
        own.push(await withRxraft(one))
        if (missing === undefined) theirs.push(await withEtcd(one))
      }
    }
    const results = all.flatMap(({ rows, own, theirs }) => compare(rows, own, theirs))
    print(formatResults(results))
    return results
  },
}

function compare(rows: number, own: readonly Figures[], theirs: readonly Figures[]): Result[] {
  const metrics = Object.keys(own[0]!)
  const quantity = (name: string, runs: readonly Figures[], metric: string) => ({
    suite: 'application',
    case: `${name}, ${rows.toLocaleString('en')} rows`,
    metric,
    unit: metric.endsWith('callers') ? 'writes/s' : 'ms',
    values: runs.map((run) => run[metric]!),
  })
  if (theirs.length === 0) return metrics.map((it) => summarize(quantity('rxraft', own, it)))
  const ofEtcd = Object.keys(theirs[0]!).map((metric) => quantity('etcd', theirs, metric))
  const ours = metrics.map((metric) => ({
    ...quantity('rxraft', own, metric),
    baseline: {
      name: 'etcd',
      values: theirs.map((run) => run[metric.replace(IN_A_THREAD, '')]!),
    },
    aim: rows === AIMED_ROWS ? AIMS_AGAINST_ETCD[metric] : undefined,
  }))
  return [...ours, ...ofEtcd].map(summarize)
}

async function withRxraft(run: Run): Promise<Figures> {
  const { rows, environment } = run
  const directory = mkdtempSync(join(environment.directory, 'application-'))
  const ports = await freePorts(3)
  const start = (name: 'rxraft' | 'thread') =>
    launchAll(name, ports, { rows }, { ...environment, directory })
  try {
    const inThread = await using(start('thread'), async (servers) => {
      const leader = await startAll(servers)
      await fill(servers[leader]!, rows)
      const figures =
        rows === AIMED_ROWS ? await writesInThread({ servers, leader, ...run.counts }) : {}
      // The fresh processes then replay no commands, which would warm them up.
      await actAll(servers, 'read', 0)
      await actAll(servers, 'snapshot')
      return figures
    })
    const plain = await using(start('rxraft'), async (servers) =>
      measure(servers, await startAll(servers), run, () => nextSnapshots(servers)),
    )
    return { ...plain, ...inThread }
  } finally {
    rmSync(directory, { recursive: true })
  }
}

async function withEtcd(run: Run): Promise<Figures> {
  const { rows, environment } = run
  const libraries = resolve(environment.directory, 'etcd-client')
  installEtcdClient(libraries)
  const store = await etcd(environment.directory)
  const ports = store.addresses.map((address) => Number(address.split(':')[1]))
  const start = () => launchAll('etcd', ports, { rows, libraries }, environment)
  try {
    await using(start(), async (servers) => {
      await startAll(servers)
      await fill(servers[await store.leader()]!, rows)
    })
    return await using(start(), async (servers) => {
      await startAll(servers)
      return measure(servers, await store.leader(), run)
    })
  } finally {
    await store.stop()
  }
}

/** The largest load lasts until `snapshots` resolves, too. */
async function measure(
  servers: readonly Server[],
  leader: number,
  { rows, seconds, warmup, counts }: Run,
  snapshots?: () => Promise<void>,
): Promise<Figures> {
  await actAll(servers, 'watch')
  // Only this size has single calls, which take long to warm up.
  const single = rows === AIMED_ROWS ? await allSingleCalls({ servers, leader, ...counts }) : {}
  await underLoad(servers, 48, () => sleep(1_000 * warmup))
  const wait = () => sleep(1_000 * seconds)
  return {
    ...single,
    '3 callers': await underLoad(servers, 3, wait),
    '48 callers': await underLoad(servers, 48, wait),
    '255 callers': await underLoad(servers, 255, () => Promise.all([wait(), snapshots?.()])),
  }
}
