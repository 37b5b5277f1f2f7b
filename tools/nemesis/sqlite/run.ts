import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { seeded } from '../../../extensions/testing/seeded.ts'
import { eventually } from '../../rig/eventually.ts'
import { Cleanup } from '../cleanup.ts'
import type { Options } from '../options.ts'
import { listeningPorts } from '../ports.ts'
import { worst, type Verdict } from '../verdict.ts'
import { Fleet } from './fleet.ts'
import { Workload } from './workload.ts'

const CLIENTS = 48

/** More commands than the log of a server keeps. */
const LONG_ABSENCE = 500

/** The servers of a test, and what happens to them. */
export interface Scenario {
  readonly program: string
  /** Injects each fault at least once. May resolve with counts for the report. */
  injectFaults(
    fleet: Fleet,
    workload: Workload,
    random: () => number,
    deadline: number,
  ): Promise<object | void>
  isTested(counts: Fleet['counts']): boolean
}

const KILLS: Scenario = {
  program: 'tools/nemesis/sqlite/server.ts',
  injectFaults,
  isTested: ({ copies }) => copies > 0,
}

/** `npm run nemesis -- --sqlite`: kills servers with SQLite machines, and compares their databases with the results. */
export async function sqliteNemesis(
  { minutes, sizes, seed, json }: Options,
  scenario = KILLS,
): Promise<Verdict> {
  const verdicts: Verdict[] = []
  for (const size of sizes) {
    const report = await runSqliteTest(size, seed, (minutes / sizes.length) * 60_000, scenario)
    console.log(json ? JSON.stringify(report) : report)
    verdicts.push(report.verdict)
  }
  console.log(`verdict: ${worst(verdicts)}`)
  return worst(verdicts)
}

/** Injects each fault at least once, however short the duration is. */
export async function runSqliteTest(
  servers: number,
  seed: number,
  duration: number,
  scenario = KILLS,
) {
  const cleanup = new Cleanup()
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-nemesis-'))
  cleanup.defer(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))
  const ports = await listeningPorts(servers)
  const fleet = new Fleet(
    directory,
    Object.fromEntries(ports.map((port, i) => ['abcde'[i]!, `127.0.0.1:${port}`])),
    scenario.program,
  )
  cleanup.defer(() => void fleet.kill(...fleet.ids))
  const { ids, problems } = fleet
  const record = (error: unknown): void => void problems.push(String(error))
  const workload = new Workload(fleet, seeded(seed))
  for (const id of ids) fleet.start(id)
  const clients = Array.from({ length: CLIENTS }, (_, i) => workload.runClient(i).catch(record))
  const own = await scenario
    .injectFaults(fleet, workload, seeded(seed), performance.now() + duration)
    .catch(record)
  workload.isRunning = false
  await Promise.all(clients)
  for (const id of ids) await workload.check(id).catch(record)
  const counts = { ...fleet.counts, ...(own as object), acknowledged: workload.acknowledged.size }
  await fleet.kill(...ids)
  cleanup.run()
  const verdict: Verdict =
    problems.length > 0 ? 'wrong' : scenario.isTested(counts) ? 'clean' : 'not tested'
  return { servers, seed, verdict, ...counts, problems: [...new Set(problems)] }
}

async function injectFaults(
  fleet: Fleet,
  { acknowledged }: Workload,
  random: () => number,
  deadline: number,
): Promise<void> {
  const until = (what: string, holds: () => boolean) =>
    eventually(() => holds() || fleet.problems.length > 0, what, { within: 60_000 })
  const progress = (commands: number) => {
    const target = acknowledged.size + commands
    return until('acknowledged commands', () => acknowledged.size >= target)
  }
  const restart = async (...ids: readonly string[]): Promise<void> => {
    await fleet.kill(...ids)
    for (const id of ids) fleet.start(id)
  }
  const killDuringCopy = async (): Promise<void> => {
    const id = fleet.ids[Math.floor(random() * fleet.ids.length)]!
    const isCopying = () =>
      ['staged', 'restored'].some((step) => existsSync(join(fleet.directory, `${id}.db-${step}`)))
    await fleet.kill(id)
    await progress(LONG_ABSENCE)
    fleet.start(id)
    await until('a copy', () => isCopying() || fleet.ready.has(id))
    await sleep(random() ** 3 * 300)
    if (isCopying()) fleet.counts.killsInCopy++
    await restart(random() < 0.7 ? id : fleet.leader)
  }
  const faults = [() => restart(fleet.leader), killDuringCopy, () => restart(...fleet.ids)]
  for (
    let i = 0;
    fleet.problems.length === 0 && (i < faults.length || performance.now() < deadline);
    i++
  ) {
    await until('all servers', () => fleet.ready.size === fleet.ids.length)
    await progress(random() * 300)
    await faults[i % faults.length]!()
  }
}
