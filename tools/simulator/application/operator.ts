import { noop } from 'rxjs'
import { canAnswer } from '../../../lib/protocol/additions/health/readiness.ts'
import { MachineFailed, UnknownVersion } from '../../../lib/protocol/errors.ts'
import { LATEST_LEVEL } from '../../../lib/protocol/additions/levels/levels.ts'
import { fullMembers } from '../../../lib/protocol/members.ts'
import type { Index, NodeId } from '../../../lib/protocol/types.ts'
import type { CommandResult } from '../../../node/machines/common/sessions.ts'
import type { Verification } from '../../../lib/types/comparison.ts'
import { LAST_RELEASE, UPGRADE_BUG, type Bug } from './books.ts'
import type { OrderlyStops } from './orderlyStops.ts'
import { PAUSES } from './presets.ts'
import { LEARNER, type Running, type Stage } from './stage.ts'
import type { States } from './states.ts'

/** Calls fail often during faults. */
const IGNORE = { error: noop }

const takeSnapshot = ({ node }: Running): void => void node.snapshot().subscribe(IGNORE)

const describeBug = ({ effect, risk }: Bug): string => `${effect} below risk ${risk}`

/** Deploys, upgrades, verifies and repairs during the faults, and lets machines go wrong. */
export class Operator {
  /** The servers that have voted all the time. No upgrade may stop them. */
  #steadyVoters: readonly NodeId[]
  #mayLoseDatabase: boolean
  /** Once somebody has asked for a version, it may enter the log at any time. */
  #wantedVersion = 0
  /** The servers that have been members since the deploy of each release. An upgrade by itself must wait for them. */
  readonly #membersAt = new Map<number, readonly NodeId[]>()
  /** The end of each server's log at its start. */
  readonly #replays = new Map<NodeId, Index>()

  constructor(
    private readonly stage: Stage,
    private readonly states: States,
    private readonly stops: OrderlyStops,
  ) {
    this.#steadyVoters = stage.cluster.options.initialMembers
    this.#mayLoseDatabase =
      stage.has('strikes') && stage.world.rules.isDurable && stage.chance.is(0.3)
    stage.step$.subscribe(({ step: { state } }) => {
      if (state.role.type !== 'leader') return
      this.#steadyVoters = this.#steadyVoters.filter((id) => state.members.voters.includes(id))
      for (const [release, ids] of this.#membersAt)
        this.#membersAt.set(
          release,
          ids.filter((id) => fullMembers(state.members).includes(id)),
        )
    })
    stage.step$.subscribe(({ id, step: { state } }) => {
      const { withoutDatabase } = stage.cluster
      if (withoutDatabase.has(id) && canAnswer(state)) withoutDatabase.delete(id)
    })
    stage.stopped$.subscribe(({ id, error }) => {
      if (error instanceof UnknownVersion) this.#onOldCode(id, error)
      if (error instanceof MachineFailed && error.cause === UPGRADE_BUG) this.#failEntry(id, error)
    })
    stage.started$.subscribe(({ id, server }) => this.#replays.set(id, server.disk.image.lastIndex))
  }

  start(): void {
    const { stage } = this
    const { chance } = stage
    stage.repeat(1_800, () => this.#deploy())
    if (!stage.settings.autoUpgrade || chance.is(0.3))
      stage.repeat(500, () => stage.atAny((at) => this.#upgrade(at)))
    this.#repeat('restart', () => stage.atAny(({ id }) => this.restart(id)))
    this.#repeat('snapshot', () => stage.atAny(takeSnapshot))
    stage.repeat(800, () => stage.atAny((at) => this.#raiseLevel(at)))
    if (stage.has('strikes') && chance.is(0.5)) stage.repeat(2_000, () => this.#strike())
    if (stage.has('repairs')) this.#startRepairs()
    if (stage.has('bugs')) this.#startBugs()
  }

  #repeat(name: keyof typeof PAUSES, act: () => void): void {
    this.stage.repeat(this.stage.world.preset.pauses?.[name] ?? PAUSES[name], act)
  }

  #startRepairs(): void {
    const { stage } = this
    if (stage.has('administration') || stage.chance.is(0.25)) this.#addLearner()
    stage.repeat(1_200, () => stage.atAny((at) => this.#verify(at)))
    stage.repeat(1_200, () => this.#repair())
    // The worst moment for a restart is while a server differs.
    stage.repeat(500, () => stage.at(this.#differing(), ({ id }) => this.restart(id)))
  }

  #startBugs(): void {
    const { stage } = this
    this.#repeat('changeCode', () => stage.atAny(({ id }) => this.#changeCode(id)))
    this.#repeat('orderlyStop', () => stage.atAny((at) => this.#stopInOrder(at)))
    // Then each server asks peers that are in their own replay.
    this.#repeat('restartAll', () => this.#restartAll())
    // A server that has missed commands knows nothing about them, nor does a new one.
    this.#repeat('absence', () => stage.atAny(({ id }) => this.#returnLater(id)))
    // Then only the bookmarks of its peers know what it has missed.
    this.#repeat('absenceInDeploy', () =>
      stage.atAny(({ id }) =>
        this.#returnLater(
          id,
          stage.running.filter((at) => at.id !== id),
        ),
      ),
    )
    if (stage.chance.is(0.3))
      stage.cluster.clock.after(stage.chance.between(0, stage.end - stage.now), () =>
        this.#addNewcomer(),
      )
    // The worst moment for a power cut is right after a server has reported a failure.
    stage.step$.subscribe(({ id, step: { applied } }) => {
      const results = applied.flatMap((batch) => batch.results as readonly CommandResult[])
      if (stage.hasFaults && results.some(({ ok }) => !ok) && stage.chance.is(0.05))
        stage.cluster.clock.after(0, () => this.#changeCode(id))
    })
    // The worst moment for a snapshot is while a server asks its peers about a failure.
    stage.step$.subscribe(({ id, step: { events } }) => {
      if (!events.some(({ type }) => type === 'doubted') || stage.chance.is(0.5)) return
      const at = stage.runningAs(id)
      stage.cluster.clock.after(0, () => stage.at(at, takeSnapshot))
    })
  }

  /** With the same code, or with one bug for all. */
  #restartAll(): void {
    const { application, chance, running, world } = this.stage
    const bug = chance.is(0.5) ? chance.pick(world.bugs) : undefined
    this.stage.act('restartAll', bug ? describeBug(bug) : 'with the same code')
    for (const { id } of running) {
      if (bug !== undefined) application.bugs.set(id, bug)
      this.restart(id)
    }
  }

  #stopInOrder(at: Running): void {
    const { stage } = this
    const { id, server } = at
    this.stops.stop(at, () => {
      // Without a snapshot, the log builds the database anew.
      const isWhole = server.disk.image.snapshot === undefined
      if (stage.world.rules.isDurable && isWhole && stage.chance.is(0.5)) this.#loseDatabase(id)
      this.#changeCode(id)
    })
  }

  /** Those of the `others` that still run restart at the same moment. */
  #returnLater(id: NodeId, others: readonly Running[] = []): void {
    const { cluster, chance } = this.stage
    cluster.server(id)!.crash(1)
    const delay = Math.min(chance.between(50, 250), this.stage.end - this.stage.now)
    cluster.clock.after(Math.max(0, delay), () => {
      this.#changeCode(id)
      for (const at of others) if (this.stage.isUp(at)) this.#changeCode(at.id)
    })
  }

  #addNewcomer(): void {
    const { application, cluster, chance, world } = this.stage
    if (cluster.server(LEARNER)!.incarnation > 0) return
    application.bugs.set(LEARNER, chance.pick(world.bugs))
    this.#addLearner()
  }

  /** Restarts a server with any bug, and sometimes with the release before its own. */
  #changeCode(id: NodeId): void {
    const { stage } = this
    const { application, chance, model, world } = stage
    const older = application.releases.get(id)! - 1
    const mayGoBack =
      !stage.settings.autoUpgrade && older >= Math.max(model.version, this.#wantedVersion)
    if (mayGoBack && chance.is(0.5)) {
      stage.act('rollback', `${id} to release ${older}`)
      application.rollbacks.set(id, older)
    }
    const bug = chance.pick(world.bugs)
    application.bugs.set(id, bug)
    stage.act('deployBug', `on ${id}: ${describeBug(bug)}`)
    this.restart(id)
  }

  restart(id: NodeId): void {
    const { stage } = this
    const server = stage.cluster.server(id)!
    stage.count('restart')
    server.crash(stage.chance.pick([0, 1, stage.chance.next()]))
    if (this.#mayLoseDatabase && stage.hasFaults && this.#canSpareDatabase()) {
      this.#mayLoseDatabase = false
      stage.cluster.withoutDatabase.add(id)
      this.#loseDatabase(id)
    }
    server.start()
  }

  /** A corrupt disk may have had the only other copy of what the logs have dropped. */
  #canSpareDatabase(): boolean {
    const { started } = this.stage.cluster
    return this.#steadyVoters.length > 2 && !started.some(({ disk }) => disk.isCorrupt)
  }

  #loseDatabase(id: NodeId): void {
    this.stage.act('loseDatabase', id)
    this.stage.application.loseDatabase(id)
    this.states.outcomes.forget(id)
  }

  /** Only upgraded clusters begin below the highest level. */
  #raiseLevel({ node }: Running): void {
    const { chance, model } = this.stage
    if (model.seal < LATEST_LEVEL)
      node.seal(chance.whole(model.seal + 1, LATEST_LEVEL)).subscribe(IGNORE)
  }

  #addLearner(): void {
    const { cluster, leader } = this.stage
    cluster.server(LEARNER)!.start()
    const change = { learners: [LEARNER], addresses: cluster.addressesOf([LEARNER]) }
    this.stage.at(leader, ({ node }) => node.change(change).subscribe(IGNORE))
  }

  #deploy(): void {
    const { stage } = this
    const { world, cluster, chance } = stage
    if (world.release === LAST_RELEASE) return
    stage.act('deploy', `release ${++world.release}`)
    this.#membersAt.set(world.release, stage.memberIds)
    for (const { id } of stage.running) {
      cluster.clock.after(chance.between(0, 400), () => {
        const isOld = stage.application.releases.get(id) !== world.release
        if (isOld && stage.hasFaults && stage.runningAs(id)) this.restart(id)
      })
    }
  }

  #onOldCode(id: NodeId, error: UnknownVersion): void {
    const { stage } = this
    const { application, world, cluster } = stage
    stage.demand(
      application.releases.get(id)! < world.release && !this.#steadyVoters.includes(id),
      'an upgrade stops no voter',
      () => `${id} stopped: ${error.message}`,
    )
    const next = application.releases.get(id)! + 1
    const isAwaited = this.#membersAt.get(next)?.includes(id) === true
    stage.demand(
      !isAwaited || this.#wantedVersion >= next,
      'an upgrade by itself stops no member',
      () => `${id} stopped: ${error.message}`,
    )
    stage.count('oldCode')
    cluster.clock.after(20, () => cluster.server(id)!.start())
  }

  /** An upgrade that throws in a replay may have succeeded before, so the server leaves the decision to an operator. */
  #failEntry(id: NodeId, { entry = Infinity, message }: MachineFailed): void {
    const { stage } = this
    stage.demand(
      entry <= this.#replays.get(id)! && !stage.world.rules.isDurable,
      'an upgrade stops no voter',
      () => `${id} stopped: ${message}`,
    )
    stage.act('failEntries', `${entry} for ${id}`)
    stage.failEntries.add(entry)
    stage.cluster.clock.after(20, () => stage.cluster.server(id)!.start())
  }

  #upgrade({ id, node }: Running): void {
    const { stage } = this
    const release = stage.application.releases.get(id)!
    if (release <= stage.model.version) return
    this.#wantedVersion = Math.max(this.#wantedVersion, release)
    const next = (version: number): void => {
      stage.count('upgrade')
      stage.demand(
        stage.model.upgrades.some((upgrade) => upgrade.version === version),
        'upgrade tells the version',
        () => `${id} reports version ${version}, and the log has ${stage.model.version}`,
      )
    }
    node.upgrade(undefined, { timeout: 400 }).subscribe({ next, error: noop })
  }

  #verify({ id, node }: Running): void {
    const { stage } = this
    const next = (found: Verification): void => {
      stage.count('verify')
      stage.demand(
        found.groups.length <= 1 || stage.application.firstSplit < Infinity,
        'no false alarm',
        () => `verify() of ${id} gives ${JSON.stringify(found)}, but all servers did the same`,
      )
    }
    node.verify({ timeout: 400 }).subscribe({ next, error: noop })
  }

  #differing(): Running | undefined {
    return this.stage.running.find(({ id }) => this.stage.stateOf(id)?.comparison.difference)
  }

  /** Also repairs servers that need no repair, and sometimes from a source that does. */
  #repair(): void {
    const { stage } = this
    const { chance } = stage
    stage.at(this.#differing() ?? chance.pick(stage.running), ({ id, node }) => {
      const others = stage.memberIds.filter((other) => other !== id)
      if (others.length === 0) return
      const from = chance.pick(others)
      const next = (): void => stage.act('repair', `${id} from ${from}`)
      node.repair({ from, timeout: 700 }).subscribe({ next, error: noop })
    })
  }

  #strike(): void {
    const { chance, application, memberIds } = this.stage
    application.strikes.set(chance.pick(memberIds), chance.pick(['garbleCommand', 'flipOutcome']))
  }
}
