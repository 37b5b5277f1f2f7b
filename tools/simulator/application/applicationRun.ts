import { fnv1a } from '../../../lib/protocol/support/fnv1a.ts'
import type { Index, Millis, NodeId } from '../../../lib/protocol/types.ts'
import { chaosSchedule } from '../faults/chaos.ts'
import type { FaultEvent } from '../faults/faults.ts'
import { Prng } from '../../../extensions/testing/prng.ts'
import { messageOf } from '../recorder.ts'
import { reportOf, type Report } from '../report.ts'
import { ClusterRun, type Actor } from './clusterRun.ts'
import { copyHandled, type Handled } from './consumers.ts'
import { checkOutages } from './outages.ts'
import type { Preset } from './presets.ts'
import { checkQuietCluster } from './quietCluster.ts'
import { Stage, Violated, type Script } from './stage.ts'
import { drawWorld, type World } from './world.ts'

export interface RunOptions {
  readonly seed: number
  readonly nodes: number
  /** Virtual ms with faults. The clusters of a run share them. */
  readonly duration: Millis
  /** The schedule of a report, or a part of it. Default: drawn from the seed. */
  readonly faults?: readonly FaultEvent[]
  readonly trace?: boolean
}

/** Runs one cluster of a preset without `promises`. */
export function simulateApplication(preset: Preset, options: RunOptions): Report {
  const run = new ApplicationRun(preset, options)
  try {
    run.addCluster(options.duration)
    const script = run.play()
    while (script.next().done !== true);
  } catch (error) {
    run.fail(error)
  }
  return run.report()
}

/** An application under faults, in one cluster or in one after another. The result depends only on the options. */
export class ApplicationRun {
  readonly chance: Prng
  readonly members: readonly NodeId[]
  readonly #world: World
  /** Each cluster so far, and where its faults begin in the schedule. */
  readonly #clusters: { readonly run: ClusterRun; readonly start: Millis }[] = []

  constructor(
    preset: Preset,
    private readonly options: RunOptions,
  ) {
    this.chance = new Prng(options.seed, 'world')
    this.members = [...'abcdefghi'].slice(0, options.nodes)
    this.#world = drawWorld(preset, this.chance)
  }

  /** Its faults last until `end`. A restored cluster begins after the entry `base`. */
  addCluster(end: Millis, base: Index = 0, handled?: Handled): ClusterRun {
    const { seed, trace = false } = this.options
    const start = this.#clusters.reduce((sum, { run }) => sum + run.stage.end, 0)
    const options = { seed: seed + 1_000_003 * this.#clusters.length, members: this.members }
    const stage = new Stage(this.#world, { ...options, end, base, trace })
    const run = new ClusterRun(stage, copyHandled(handled))
    this.#clusters.push({ run, start })
    return run
  }

  /** Runs the last cluster through its faults, and checks it afterwards. */
  *play(...guests: readonly Actor[]): Script {
    const { run, start } = this.#clusters.at(-1)!
    const { end: duration, cluster } = run.stage
    const given = this.options.faults?.filter(({ at }) => at >= start && at < start + duration)
    const limits = { ...this.#world.preset.faults, ids: this.members, duration }
    const faults =
      given?.map((fault) => ({ ...fault, at: fault.at - start })) ??
      chaosSchedule(cluster.options.seed, limits)
    yield* run.runWithFaults(faults, guests)
    if (run.stage.has('outages')) yield* checkOutages(run)
    yield* checkQuietCluster(run)
  }

  /** Call it with whatever a script throws. */
  fail(error: unknown): void {
    const { stage } = this.#clusters.at(-1)!.run
    stage.demand(error instanceof Violated, 'engine', () => `threw ${messageOf(error)}`)
  }

  report(): Report {
    const { seed, trace } = this.options
    const stages = this.#clusters.map(({ run }) => run.stage)
    const reports = stages.map(({ cluster, recorder }) => reportOf(seed, cluster, recorder))
    const sum = (of: (report: Report) => number) => reports.reduce((all, one) => all + of(one), 0)
    const kinds = [...new Set(reports.flatMap(({ faults }) => Object.keys(faults)))].sort()
    return {
      seed,
      violations: reports.flatMap(({ violations }) => violations),
      hash: fnv1a(reports.map(({ hash }) => hash).join()).toString(16),
      virtualMs: sum(({ virtualMs }) => virtualMs),
      elections: sum(({ elections }) => elections),
      commits: stages.reduce((all, { model }) => all + model.last - model.base, 0),
      snapshots: {
        taken: sum(({ snapshots }) => snapshots.taken),
        installed: sum(({ snapshots }) => snapshots.installed),
      },
      operations: sum(({ operations }) => operations),
      faults: Object.fromEntries(kinds.map((kind) => [kind, sum((one) => one.faults[kind] ?? 0)])),
      schedule: this.#clusters.flatMap(({ run, start }) =>
        run.stage.recorder.schedule.map((fault) => ({ ...fault, at: fault.at + start })),
      ),
      ...(trace === true && { trace: reports.flatMap((one) => one.trace!) }),
    }
  }
}
