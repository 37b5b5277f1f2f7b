import { fnv1a } from '../../../lib/support/fnv1a.ts'
import type { Millis, NodeId } from '../../../lib/types.ts'
import { chaosSchedule } from '../../../testing/simulation/faults/chaos.ts'
import type { FaultEvent } from '../../../testing/simulation/faults/faults.ts'
import { Prng } from '../../../testing/simulation/profile/prng.ts'
import { messageOf } from '../../../testing/simulation/recorder.ts'
import type { Report } from '../../../testing/simulation/report.ts'
import { copyDisk, restoreDisks, type Backup } from './backups.ts'
import { ClusterRun } from './clusterRun.ts'
import { copyHandled } from './consumers.ts'
import { checkQuietCluster, serveEverywhere } from './quietCluster.ts'
import { Stage, Violated } from './stage.ts'
import type { World } from './world.ts'

export interface Everything {
  readonly seed: number
  readonly nodes: number
  /** Virtual ms with faults. The clusters of a run share them. */
  readonly duration: Millis
  /** The schedule of a report, or a part of it. Default: drawn from the seed. */
  readonly faults?: readonly FaultEvent[]
  readonly trace?: boolean
}

/** The share of the faults' time that each cluster gets. Each but the first begins with a backup of the one before. */
const SHARES = [
  [0.6, 0.4],
  [0.5, 0.25, 0.25],
]

/**
 * Runs an application that uses all features of a node at once, under the usual faults. The result depends only on the
 * options. It is asynchronous because backups and restores are.
 */
export const simulateEverything = (options: Everything): Promise<Report> => new Run(options).run()

class Run {
  readonly #chance: Prng
  readonly #world: World
  readonly #members: readonly NodeId[]
  /** Each cluster so far, and where its faults begin in the schedule. */
  readonly #clusters: { readonly run: ClusterRun; readonly start: Millis }[] = []

  constructor(private readonly options: Everything) {
    const chance = (this.#chance = new Prng(options.seed, 'world'))
    const isDurable = chance.is(0.5)
    this.#members = [...'abcdefghi'].slice(0, options.nodes)
    this.#world = {
      rules: { isDurable, clockSince: chance.pick([0, 1]), canUpgradeFail: chance.is(0.6) },
      release: chance.pick([0, 0, 1]),
      orders: 0,
      projections: new Map(),
      requests: [],
    }
  }

  async run(): Promise<Report> {
    let start = 0
    try {
      for (const share of SHARES[Number(this.#chance.is(0.25))]!) {
        const end = Math.round(share * this.options.duration)
        const run = await this.#nextCluster(start, end)
        await run.runWithFaults(this.#faults(start, end))
        await checkQuietCluster(run)
        start += end
      }
    } catch (error) {
      const { stage } = this.#clusters.at(-1)!.run
      stage.demand(error instanceof Violated, 'engine', () => `threw ${messageOf(error)}`)
    }
    return this.#report()
  }

  get #seed(): number {
    return this.options.seed + 1_000_003 * this.#clusters.length
  }

  async #nextCluster(start: Millis, end: Millis): Promise<ClusterRun> {
    const members = this.#members
    const earlier = this.#clusters.at(-1)?.run
    const backup = earlier && (await this.#chooseBackup(earlier))
    const disks = backup && (await restoreDisks(backup, members))
    const base = disks?.get(members[0]!)!.snapshot!.mark.index ?? 0
    const { trace = false } = this.options
    const stage = new Stage(this.#world, { seed: this.#seed, members, end, base, trace })
    const run = new ClusterRun(stage, copyHandled(backup?.handled))
    this.#clusters.push({ run, start })
    if (backup === undefined) return run
    stage.act('restore', `of entry ${backup.index}, as entry ${base}`)
    stage.model.inherit(earlier!.stage.model, backup.index)
    for (const [id, disk] of disks!) copyDisk(disk, stage.cluster.server(id)!.disk)
    return run
  }

  /** A backup from the time of the faults, or a new one with commits that a consumer cannot handle. */
  async #chooseBackup(run: ClusterRun): Promise<Backup> {
    const { stage, backups, consumers } = run
    const { taken } = backups
    const { length } = taken
    if (length > 0 && this.#chance.is(0.5)) return this.#chance.pick(taken)
    consumers.isStuck = true
    await serveEverywhere(run)
    void backups.take(stage.leader!)
    await stage.until('calls succeed', () => (taken.length > length ? undefined : 'backup()'))
    return taken.at(-1)!
  }

  #faults(start: Millis, duration: Millis): readonly FaultEvent[] {
    const given = this.options.faults?.filter(({ at }) => at >= start && at < start + duration)
    return (
      given?.map((fault) => ({ ...fault, at: fault.at - start })) ??
      chaosSchedule(this.#seed, { ids: this.#members, duration, every: 400, longest: 400 })
    )
  }

  #report(): Report {
    const stages = this.#clusters.map(({ run }) => run.stage)
    const sum = (of: (stage: Stage) => number) => stages.reduce((all, stage) => all + of(stage), 0)
    const snapshots = (kind: 'taken' | 'installed') =>
      sum(({ cluster }) => cluster.servers.reduce((all, { disk }) => all + disk.snapshots[kind], 0))
    const kinds = [...new Set(stages.flatMap(({ recorder }) => [...recorder.faults.keys()]))].sort()
    return {
      seed: this.options.seed,
      violations: stages.flatMap(({ recorder }) => recorder.violations),
      hash: fnv1a(stages.map(({ recorder }) => recorder.traceLog.hash).join()).toString(16),
      virtualMs: sum(({ now }) => now),
      elections: sum(({ recorder }) => recorder.elections),
      commits: sum(({ model }) => model.last - model.base),
      snapshots: { taken: snapshots('taken'), installed: snapshots('installed') },
      operations: sum(({ recorder }) => recorder.operations),
      faults: Object.fromEntries(
        kinds.map((kind) => [kind, sum(({ recorder }) => recorder.faults.get(kind) ?? 0)]),
      ),
      schedule: this.#clusters.flatMap(({ run, start }) =>
        run.stage.recorder.schedule.map((fault) => ({ ...fault, at: fault.at + start })),
      ),
      ...(this.options.trace === true && {
        trace: stages.flatMap(({ recorder }) => recorder.traceLog.lines!),
      }),
    }
  }
}
