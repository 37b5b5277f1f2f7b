import { createReadStream, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { bundle } from '../../rig/bundle.ts'
import { startCluster } from '../../rig/jobs/cluster.ts'
import { connectTo } from '../../rig/jobs/connect.ts'
import { Daemon } from '../../rig/daemon.ts'
import { Prng } from '../../../extensions/testing/prng.ts'
import type { Options } from '../options.ts'
import type { Verdict } from '../verdict.ts'
import { faultsOf, Supervisor } from './faults.ts'
import { JobHistory, type JobEvent } from './history.ts'
import { checkMemory } from './memory.ts'
import { Overlaps, type UseEvent } from './overlaps.ts'
import { Producer, retrying } from './producer.ts'
import { openNotes } from './program.ts'

const WORKERS = 3
const DEFAULT_KEEP = 10_000
const MAX_JOBS_PER_FAULT = 10_000
/** Restarted servers often need a snapshot of the leader. */
const SERVER_OPTIONS = {
  snapshotEntries: 20_000,
  snapshotTailBytes: 65_536,
  fingerprintEntries: 64,
}

/** Runs `count` jobs while servers and workers die, and checks what the producer and the workers saw. */
export async function runJobs(count: number, { seed, sizes, json }: Options): Promise<Verdict> {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-jobs-'))
  const notes = join(directory, 'attempts')
  const script = await bundle(new URL('worker.ts', import.meta.url), directory)
  const program = new URL('voter.ts', import.meta.url)
  const cluster = await startCluster(
    directory,
    { size: sizes[0]!, program, nodeArgs: ['--expose-gc'] },
    SERVER_OPTIONS,
  )
  const workers = Array.from(
    { length: WORKERS },
    (_, i) =>
      new Daemon(
        process.execPath,
        [script, cluster.address, notes],
        join(directory, `worker-${i}.log`),
      ),
  )
  const { shop, close } = connectTo(cluster.address)
  const queue = shop.queue<number, number>('jobs')
  const history = new JobHistory()
  const random = new Prng(seed, 'jobs')
  const supervisor = new Supervisor([...workers, ...cluster.servers], openNotes(notes))
  const faults = faultsOf(cluster, workers, supervisor, random)
  const tally = Object.fromEntries(Object.keys(faults).map((name) => [name, 0]))
  const problems: string[] = []
  const fail = (error: unknown) => void problems.push(String(error))
  const producer = new Producer(queue, history)
  console.log(`seed ${seed}: ${count} jobs, ${cluster.servers.length} servers, ${WORKERS} workers`)
  try {
    const step = Math.min(MAX_JOBS_PER_FAULT, Math.ceil(count / Object.keys(faults).length))
    for (let from = 0, names: string[] = []; from < count; from += step) {
      if (names.length === 0) names = random.shuffle(Object.keys(faults))
      const [name, to] = [names.pop()!, Math.min(count, from + step)]
      // Each fault comes while most jobs of its share are still open.
      const produced = producer.run(from, to)
      await producer.until(from + random.between(0.01, 0.3) * (to - from))
      await faults[name]!()
      tally[name]!++
      await producer.until(to)
      await produced
      if (names.length === 0) console.log(`${to} jobs are done`)
    }
    await supervisor.restart(cluster.servers, 'SIGKILL')
    const { completed, done } = await retrying(() => queue.counts())
    if (completed !== count) fail(`the queue has completed ${completed} jobs instead of ${count}`)
    if (done > DEFAULT_KEEP) fail(`the queue keeps ${done} done jobs`)
    await checkMemory(shop, Math.min(DEFAULT_KEEP, Math.ceil(count / 10)))
    supervisor.throwIfExited()
  } catch (error) {
    fail(error)
  }
  close()
  supervisor.stop()
  await Promise.all([cluster.stop(), ...workers.map((worker) => worker.end('SIGKILL'))])
  const verdict = report(problems.concat(await violationsIn(notes, history)), history, tally, json)
  if (verdict === 'wrong') console.error(`logs and data are in ${directory}`)
  else rmSync(directory, { recursive: true })
  return verdict
}

async function violationsIn(notes: string, history: JobHistory): Promise<string[]> {
  const overlaps = new Overlaps()
  for await (const line of createInterface(createReadStream(notes))) {
    if (!line.endsWith(']')) continue
    const event = JSON.parse(line) as JobEvent | UseEvent
    if (event[0] === 'ran' || event[0] === 'committed') history.record(event)
    else overlaps.record(event as UseEvent)
  }
  return [...history.violations(), ...overlaps.violations]
}

function report(
  problems: readonly string[],
  { finished, attempts }: JobHistory,
  faults: Readonly<Record<string, number>>,
  json: boolean,
): Verdict {
  const isTested = Object.values(faults).every((times) => times > 0)
  const verdict = problems.length > 0 ? 'wrong' : isTested ? 'clean' : 'not tested'
  for (const [name, times] of Object.entries(faults)) console.log(`${name}: ${times}`)
  for (const problem of problems.slice(0, 20)) console.log(`WRONG: ${problem}`)
  console.log(`${finished} jobs, ${attempts} attempts, ${problems.length} violations`)
  console.log(`verdict: ${verdict}`)
  if (json)
    console.log(
      JSON.stringify({ verdict, jobs: finished, attempts, faults, violations: problems.length }),
    )
  return verdict
}
