import { mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { installLibraries } from '../harness/libraries.ts'
import { freePorts } from '../harness/ports.ts'
import { launch, type Environment, type Server } from '../harness/server.ts'
import { spread } from '../harness/statistics.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Aim } from '../report/report.ts'
import { etcd, etcdIsMissing } from '../stores/etcd.ts'
import type { Load, Span } from '../subjects/application/actions.ts'
import type { Suite } from '../suite.ts'

const CLIENT = 'etcd3@1.1.2'
/** Milliseconds between two single calls. */
const PAUSE_MS = 10
/** Single calls of each kind, for each second of `--seconds`. */
const CALLS = 150

/** Each name has its unit, and the aim of its ratio to etcd. */
const METRICS = {
  'write on a follower': ['ms', { atMost: 0.85 }],
  'write until all have seen it': ['ms', { atMost: 0.85 }],
  'write on the leader': ['ms', { atMost: 0.8 }],
  'write on the slower of both': ['ms', undefined],
  'read on a follower': ['ms', { atMost: 0.4 }],
  'read on the leader': ['ms', undefined],
  'read on the slower of both': ['ms', undefined],
  '3 callers': ['writes/s', { atLeast: 3 }],
  '48 callers': ['writes/s', { atLeast: 12 }],
  '255 callers': ['writes/s', { atLeast: 20 }],
} as const satisfies Record<string, readonly [unit: string, aim: Aim | undefined]>

type Figures = Readonly<Record<keyof typeof METRICS, number>>

export const application: Suite = {
  name: 'application',
  about: 'three processes with a node each, compared with three that each call a member of etcd',
  notQuick: true,
  run: async ({ runs, seconds }, environment, print) => {
    const missing = etcdIsMissing()
    if (missing !== undefined) print(missing)
    const [own, theirs]: [Figures[], Figures[]] = [[], []]
    for (let run = 0; run < runs; run++) {
      own.push(await withRxraft(environment, seconds))
      if (missing === undefined) theirs.push(await withEtcd(environment, seconds))
    }
    const results = (Object.keys(METRICS) as (keyof Figures)[]).flatMap((metric) => {
      const [unit, aim] = METRICS[metric]
      const named = { suite: 'application', metric, unit }
      const ours = { ...named, case: 'rxraft', values: own.map((run) => run[metric]) }
      if (missing !== undefined) return [summarize(ours)]
      const values = theirs.map((run) => run[metric])
      return [
        summarize({ ...ours, baseline: { name: 'etcd', values }, aim }),
        summarize({ ...named, case: 'etcd', values }),
      ]
    })
    print(formatResults(results.toSorted((a, b) => b.case.localeCompare(a.case))))
    return results
  },
}

async function withRxraft(environment: Environment, seconds: number): Promise<Figures> {
  const directory = mkdtempSync(join(environment.directory, 'application-'))
  const servers = launchAll('rxraft', await freePorts(3), '', { ...environment, directory })
  try {
    const leads = await Promise.all(servers.map((server) => server.call('start')))
    return await measure(servers, leads.indexOf(true), seconds)
  } finally {
    await Promise.all(servers.map((server) => server.stop()))
    rmSync(directory, { recursive: true })
  }
}

async function withEtcd(environment: Environment, seconds: number): Promise<Figures> {
  const libraries = resolve(environment.directory, 'etcd-client')
  installLibraries(libraries, [CLIENT])
  const store = await etcd(environment.directory)
  const ports = store.addresses.map((address) => Number(address.split(':')[1]))
  const servers = launchAll('etcd', ports, libraries, environment)
  try {
    await store.leader()
    await Promise.all(servers.map((server) => server.call('start')))
    return await measure(servers, await store.leader(), seconds)
  } finally {
    await Promise.all(servers.map((server) => server.stop()))
    await store.stop()
  }
}

function launchAll(name: string, ports: readonly number[], mode: string, place: Environment) {
  const members = ports.map((port, i) => ({ id: `s${i + 1}`, port }))
  const subject = { name, script: `application/${name}.ts`, mode }
  const { directory } = place
  return members.map(({ id }) =>
    launch(subject, { id, members, joins: false, directory, mode }, place),
  )
}

const median = (values: readonly number[]): number => spread(values).median

/** Single calls come first, while the processes are fresh. */
async function measure(
  servers: readonly Server[],
  leader: number,
  seconds: number,
): Promise<Figures> {
  const writes = await roundRobin(servers, 'write', CALLS * seconds)
  const reads = await roundRobin(servers, 'read', CALLS * seconds)
  const seen = (await actAll(servers, 'seen')) as number[][]
  const latency = (spans: readonly Span[], isLeader: boolean): number =>
    median(
      spans
        .filter((_, n) => (n % servers.length === leader) === isLeader)
        .map(({ begun, ended }) => ended - begun),
    )
  const rate = async (callers: number): Promise<number> => {
    const load: Load = { callers: callers / servers.length, seconds }
    return ((await actAll(servers, 'load', load)) as number[]).reduce((sum, one) => sum + one)
  }
  return {
    'write on a follower': latency(writes, false),
    'write until all have seen it': median(
      writes.map(({ begun }, n) => Math.max(...seen.map((times) => times[n]!)) - begun),
    ),
    'write on the leader': latency(writes, true),
    'write on the slower of both': Math.max(latency(writes, false), latency(writes, true)),
    'read on a follower': latency(reads, false),
    'read on the leader': latency(reads, true),
    'read on the slower of both': Math.max(latency(reads, false), latency(reads, true)),
    '3 callers': await rate(3),
    '48 callers': await rate(48),
    '255 callers': await rate(255),
  }
}

const actAll = (servers: readonly Server[], action: string, argument?: unknown) =>
  Promise.all(servers.map((server) => server.call('act', action, argument)))

async function roundRobin(
  servers: readonly Server[],
  action: string,
  calls: number,
): Promise<Span[]> {
  const spans: Span[] = []
  for (let n = 0; n < calls; n++) {
    spans.push((await servers[n % servers.length]!.call('act', action, n)) as Span)
    await sleep(PAUSE_MS)
  }
  return spans
}
