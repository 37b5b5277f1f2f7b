import { chmodSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Caller } from '../../rig/calls.ts'
import type { Application, Claim, Rates } from '../jobs/application.ts'
import { bundle } from '../../rig/bundle.ts'
import { installLibraries } from '../harness/libraries.ts'
import { startCluster, type JobCluster } from '../../rig/jobs/cluster.ts'
import {
  LIBRARIES,
  startPostgres,
  startPostgresWithStandby,
  startRedis,
} from '../jobs/databases.ts'
import type { Target } from '../jobs/queues.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Effort, Suite } from '../suite.ts'
import { startNode, WITH_CHANNEL } from '../../rig/child.ts'

const WORKERS = [1, 16, 256]
/** V8 optimizes a function after thousands of runs, however long these take. */
const WARM_UP_JOBS = 4_000
/** Jobs of a run with a worker in each replica, for each second of `--seconds`. */
const RELAY_JOBS = 300
const RELAY_AIM = 0.4
const MAX_TAKEOVER_MS = 500

const OTHERS = [
  ['BullMQ', startRedis],
  ['pg-boss', startPostgres],
  ['pg-boss with standby', startPostgresWithStandby],
] as const

/** By the case of rxraft: the rival in the metric `both`, and the least ratio to it. */
const AIMS: Partial<Record<string, readonly [Target['name'], number]>> = {
  'rxraft in a follower, 1 at a time': ['BullMQ', 0.4],
  'rxraft, 1 at a time': ['BullMQ', 0.4],
  'rxraft, 16 at a time': ['BullMQ', 1],
  'rxraft, 256 at a time': ['BullMQ', 3],
}

/** A library with its running servers. */
interface Subject {
  readonly name: Target['name']
  /** Starts a process that uses it. */
  start(): { readonly caller: Caller<Application>; kill(): unknown; end(): unknown }
}

export const jobs: Suite = {
  name: 'jobs',
  about: 'jobs on three servers, compared with BullMQ and pg-boss: rates, and time after kill -9',
  onlyNamed: true,
  run: async (effort, { directory: parent, profiles }, print) => {
    const libraries = join(parent, 'queue-libraries')
    const directory = mkdtempSync(join(parent, 'jobs-'))
    // PostgreSQL may run as another user.
    chmodSync(directory, 0o755)
    const stops: (() => unknown)[] = [() => rmSync(directory, { recursive: true })]
    const nodeArgs = profiles === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profiles}`]
    const script = await bundle(new URL('../jobs/application.ts', import.meta.url), directory)
    const subjectOf = (name: Target['name'], address: string): Subject => ({
      name,
      start: () => {
        const args = [...nodeArgs, script, JSON.stringify({ name, address, libraries })]
        const child = startNode(args, WITH_CHANNEL).process
        const end = () => child.connected && child.disconnect()
        stops.push(end)
        return { caller: new Caller<Application>(child), kill: () => child.kill('SIGKILL'), end }
      },
    })
    try {
      // `--outstanding 1` asks only for the rates of one job at a time, beside BullMQ.
      const isOneAtATime = effort.outstanding.every((load) => load === 1)
      const rivals: Subject[] = []
      for (const [name, start] of isOneAtATime ? OTHERS.slice(0, 1) : OTHERS) {
        try {
          const database = await start(directory)
          stops.push(() => database.stop())
          installLibraries(libraries, LIBRARIES)
          rivals.push(subjectOf(name, database.address))
          print(
            `${LIBRARIES.find((library) => name.toLowerCase().startsWith(library.split('@')[0]!))!} on ${database.version}`,
          )
        } catch (error) {
          print(`${name} is left out: ${(error as Error).message}`)
        }
      }
      async function* inFollower(): AsyncGenerator<Result> {
        const home = mkdtempSync(join(directory, 'replicas-'))
        const others = await startCluster(home, { nodeArgs, started: 2 })
        stops.push(() => others.stop())
        const inside = subjectOf('rxraft in a follower', JSON.stringify(others.configOf('c')))
        yield* rates([inside, ...rivals], effort, [1])
        await others.stop()
      }
      async function* inEachReplica(): AsyncGenerator<Result> {
        const home = mkdtempSync(join(directory, 'replicas-'))
        const { configOf } = await startCluster(home, { started: 0 })
        const replicas = [...'abc'].map((id) =>
          subjectOf('rxraft in each replica', JSON.stringify(configOf(id))),
        )
        const bullMq = rivals.find(({ name }) => name === 'BullMQ')
        yield* relayRates(bullMq ? [replicas, [bullMq, bullMq, bullMq]] : [replicas], effort)
      }
      async function* throughClient(): AsyncGenerator<Result> {
        const cluster = await startCluster(directory, { nodeArgs })
        stops.push(() => cluster.stop())
        const subjects = [subjectOf('rxraft', cluster.address), ...rivals]
        yield* rates(subjects, effort, isOneAtATime ? [1] : WORKERS)
        if (!isOneAtATime) {
          yield* takeovers(subjects, cluster, effort)
          print(
            'Not measured: by default, pg-boss frees the job of a dead worker after 15 minutes.',
          )
        }
        // Its heartbeats would take time from the next cluster.
        await cluster.stop()
      }
      print(
        `Each rate follows a warm-up with the same load, of at least ${WARM_UP_JOBS} jobs and ${effort.warmup} s.`,
      )
      const results: Result[] = []
      for (const part of [inEachReplica(), throughClient(), inFollower()]) {
        for await (const result of part) {
          results.push(result)
          print(formatResults([result]))
        }
      }
      return results
    } finally {
      for (const stop of stops.reverse()) await stop()
    }
  },
}

let names = 0
const newName = (): string => `q${names++}`

/** Measures the subjects in turns, and compares rxraft with the rival of an aim, or else with the fastest. */
async function* rates(
  subjects: readonly Subject[],
  { runs, seconds, warmup }: Effort,
  loads: readonly number[],
): AsyncGenerator<Result> {
  const callers = subjects.map((subject) => subject.start().caller)
  for (const workers of loads) {
    for (const caller of callers)
      await caller.call('measure', newName(), workers, warmup, WARM_UP_JOBS)
    const measured = subjects.map((): Rates[] => [])
    for (let run = 0; run < runs; run++) {
      for (const [i, caller] of callers.entries())
        measured[i]!.push(await caller.call('measure', newName(), workers, seconds))
    }
    for (const metric of ['added', 'added in bulk', 'worked', 'both'] as const) {
      const [ours, ...others] = subjects.map(({ name }, i) => {
        const values = measured[i]!.map((run) => run[metric])
        return summarize({
          suite: 'jobs',
          case: `${name}, ${workers} at a time`,
          metric,
          unit: 'jobs/s',
          values,
        })
      })
      const [name, atLeast = 0] = (metric === 'both' ? AIMS[ours!.case] : undefined) ?? []
      const rival = others.find((_, i) => subjects[i + 1]!.name === name)
      const best = rival ?? others.toSorted((a, b) => b.median - a.median)[0]
      const aim = rival && { atLeast }
      yield summarize({ ...ours!, baseline: best && { name: best.case, values: best.values }, aim })
      yield* others
    }
  }
}

/** Three processes each have a worker, and the one that ends a job adds the next. So each job meets idle workers. */
async function* relayRates(
  groups: readonly (readonly Subject[])[],
  { runs, seconds }: Effort,
): AsyncGenerator<Result> {
  const processes = groups.map((group) => group.map((subject) => subject.start()))
  const name = newName()
  await Promise.all(processes.flat().map(({ caller }) => caller.call('relay', name)))
  async function rateOf(group: (typeof processes)[number], first: number, jobs: number) {
    const ended = Promise.race(group.map(({ caller }) => caller.call('end')))
    const began = performance.now()
    await Promise.all([ended, group[first % group.length]!.caller.call('begin', jobs)])
    return (1000 * jobs) / (performance.now() - began)
  }
  const measured = groups.map((): number[] => [])
  // Each process has its part in the warm-up, and begins a run in its turn.
  for (const group of processes)
    for (const first of group.keys()) await rateOf(group, first, Math.ceil(WARM_UP_JOBS / 3))
  for (let run = 0; run < runs; run++) {
    for (const [i, group] of processes.entries())
      measured[i]!.push(await rateOf(group, run, Math.ceil(RELAY_JOBS * seconds)))
  }
  // Their heartbeats would take time from the next cluster.
  for (const started of processes.flat()) started.end()
  const [ours, rival] = measured.map((values, i) =>
    summarize({
      suite: 'jobs',
      case: `${groups[i]![0]!.name}, 3 workers, 1 at a time`,
      metric: 'added and worked',
      unit: 'jobs/s',
      values,
    }),
  )
  if (rival === undefined) return void (yield ours!)
  const baseline = { name: rival.case, values: rival.values }
  yield summarize({ ...ours!, baseline, aim: { atLeast: RELAY_AIM } })
  yield rival
}

async function* takeovers(
  subjects: readonly Subject[],
  cluster: JobCluster,
  { runs, isQuick }: Effort,
): AsyncGenerator<Result> {
  const measured = { suite: 'jobs', metric: 'takeover', unit: 'ms' }
  for (const [claim, dying] of [['job'], ['lock'], ['firing'], ['job', cluster]] as const) {
    const values: number[] = []
    for (let run = 0; run < runs; run++) values.push(await takeOver(subjects[0]!, claim, dying))
    const name = `rxraft, ${claim}${dying ? ' and leader' : ''}`
    yield summarize({ ...measured, case: name, values, aim: { atMost: MAX_TAKEOVER_MS } })
  }
  const bullMq = subjects.find(({ name }) => name === 'BullMQ')
  // Once, because it takes up to a minute and a half.
  if (bullMq && !isQuick)
    yield summarize({ ...measured, case: 'BullMQ, job', values: [await takeOver(bullMq, 'job')] })
}

/** Kills the holder of a claim, and the leader of `cluster` with it. Returns the ms until another process has the claim. */
async function takeOver(subject: Subject, claim: Claim, cluster?: JobCluster): Promise<number> {
  const [holder, next, name] = [subject.start(), subject.start(), newName()]
  // Both processes have started after this, and the queue has one job.
  await Promise.all([holder.caller.call('add', name), next.caller.call('add', newName())])
  const second = (new Date().getSeconds() + 2) % 60
  await holder.caller.call('hold', claim, name, second)
  const taken = next.caller.call('hold', claim, name, second).then(() => performance.now())
  // A random pause, so that the death falls anywhere between two renewals.
  const early = await Promise.race([taken, sleep(500 + 500 * Math.random())])
  if (early !== undefined)
    throw new Error(`${subject.name} gave away the ${claim} of a living process`)
  const leader = await cluster?.leader()
  const killedAt = performance.now()
  holder.kill()
  await leader?.end('SIGKILL')
  const took = (await taken) - killedAt
  next.kill()
  leader?.restart()
  return took
}
