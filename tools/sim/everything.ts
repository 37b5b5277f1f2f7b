import { setImmediate } from 'node:timers/promises'
import type { Millis } from '../../lib/protocol/types.ts'
import { ApplicationRun, type RunOptions } from '../simulator/application/applicationRun.ts'
import type { ClusterRun } from '../simulator/application/clusterRun.ts'
import { presets, type Preset } from '../simulator/application/presets.ts'
import { serveEverywhere } from '../simulator/application/quietCluster.ts'
import type { Script } from '../simulator/application/stage.ts'
import type { Prng } from '../../extensions/testing/prng.ts'
import type { Report } from '../simulator/report.ts'
import { Backups, copyDisk, restoreDisks, type Backup } from './backups.ts'
import { tables } from './tables.ts'

/** The share of the faults' time that each cluster gets. Each but the first begins with a backup of the one before. */
const SHARES = [
  [0.6, 0.4],
  [0.5, 0.25, 0.25],
]

/** Runs the preset `everything`, with tables, backups and restores. It is asynchronous because they are. */
export async function simulateEverything(
  options: RunOptions,
  preset: Preset = presets.everything,
): Promise<Report> {
  const run = new ApplicationRun({ ...preset, tables }, options)
  let backups: Backups | undefined
  try {
    for (const share of SHARES[Number(run.chance.is(0.25))]!) {
      const end = Math.round(share * options.duration)
      backups = new Backups(backups ? await restore(run, backups, end) : run.addCluster(end))
      await perform(run.play(backups))
    }
  } catch (error) {
    run.fail(error)
  }
  return run.report()
}

/** Runs one cluster, on which `script` brings about a case that few seeds reach. */
export async function simulateScript(
  options: RunOptions,
  preset: Preset,
  script: (run: ClusterRun) => void,
): Promise<Report> {
  const run = new ApplicationRun({ ...preset, tables }, options)
  try {
    const cluster = run.addCluster(options.duration)
    await perform(run.play({ start: () => script(cluster) }))
  } catch (error) {
    run.fail(error)
  }
  return run.report()
}

/** Lets promises settle wherever the script yields. */
async function perform<T>(script: Script<T>): Promise<T> {
  let next = script.next()
  for (; next.done !== true; next = script.next()) await setImmediate()
  return next.value
}

async function restore(run: ApplicationRun, earlier: Backups, end: Millis): Promise<ClusterRun> {
  const backup = await perform(chooseBackup(earlier, run.chance))
  const disks = await restoreDisks(backup, run.members)
  const base = disks.get(run.members[0]!)!.snapshot!.mark.index
  const restored = run.addCluster(end, base, backup.handled)
  const { stage } = restored
  stage.act('restore', `of entry ${backup.index}, as entry ${base}`)
  stage.model.inherit(earlier.run.stage.model, backup.index)
  for (const [id, disk] of disks) copyDisk(disk, stage.cluster.server(id)!.disk)
  return restored
}

/** A backup from the time of the faults, or a new one with commits that a consumer cannot handle. */
function* chooseBackup(backups: Backups, chance: Prng): Script<Backup> {
  const { run, taken } = backups
  const { length } = taken
  if (length > 0 && chance.is(0.5)) return chance.pick(taken)
  run.consumers!.isStuck = true
  yield* serveEverywhere(run)
  void backups.take(run.stage.leader!)
  yield* run.stage.until('calls succeed', () => (taken.length > length ? undefined : 'backup()'))
  return taken.at(-1)!
}
