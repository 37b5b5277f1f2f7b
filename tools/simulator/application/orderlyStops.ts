import { ReplayDiffers } from '../../../lib/protocol/errors.ts'
import type { State } from '../../../lib/protocol/state.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index, NodeId } from '../../../lib/protocol/types.ts'
import type { Work } from './application.ts'
import type { Running, Stage } from './stage.ts'
import { NO_BUG } from './world.ts'

const TIMEOUT_MS = 120

/** An orderly stop, and what the server's code had done until then. */
interface Stop extends Work {
  readonly index: Index
}

/** Stops servers in order, and checks that a later start notices another state. Acts as the operator of one that refuses it. */
export class OrderlyStops {
  readonly #stopping = new Set<NodeId>()
  /** What each start of a server has done. A crash leaves a digest too. */
  readonly #works = new Map<NodeId, Set<Work>>()
  /** The servers whose replay has missed its digest, in this start. */
  readonly #missed = new Set<NodeId>()
  /** The servers that have taken another's state before the end of a start, and so perhaps before their digest. */
  readonly #repaired = new Set<NodeId>()
  /** The stop with which each server has yet to compare its replay. */
  readonly #open = new Map<NodeId, Stop>()
  /** The failures that each reducer had at its start: they stay failures, whatever the code does. */
  readonly #saved = new Map<NodeId, readonly Index[]>()

  constructor(private readonly stage: Stage) {
    stage.stopped$.subscribe(({ id, error }) => {
      this.#stopping.delete(id)
      if (!(error instanceof ReplayDiffers)) return
      if (error.peers.length > 0) this.#onOutvoted(id, error)
      else this.#onRefusal(id, error)
    })
    stage.step$.subscribe(({ id, step, before }) => {
      if (before?.catchUp !== 'done') this.#onReplay(id, step)
    })
  }

  missing(): string | undefined {
    const [id] = this.#stopping
    return id && `${id} does not stop`
  }

  /** `then` runs once the server is down, unless it crashes before. */
  stop({ id, server }: Running, then: () => void): void {
    const { stage } = this
    if (this.#stopping.has(id) || !stage.hasFaults) return
    this.#stopping.add(id)
    stage.act('orderlyStop', id)
    let last = stage.stateOf(id)
    const steps = stage.step$.subscribe((it) => it.id === id && (last = it.step.state))
    server.stop(TIMEOUT_MS, () => {
      steps.unsubscribe()
      if (last !== undefined) this.#onStopped(id, last)
      stage.cluster.clock.after(0, then)
    })
  }

  #onStopped(id: NodeId, { appliedIndex, catchUp, snapshots, comparison }: State): void {
    const { application, world, cluster } = this.stage
    if (world.rules.isDurable || cluster.witnesses.has(id)) return
    const stop = { ...application.workOf(id), index: appliedIndex }
    // A server that has not passed its start keeps its digest.
    if (this.#open.has(id)) return
    if (catchUp === 'done' && !snapshots.restoring && !comparison.difference)
      this.#open.set(id, stop)
  }

  #onReplay(id: NodeId, { state, events }: Step): void {
    const { stage } = this
    for (const event of events) {
      if (event.type !== 'restored') continue
      // A database that has lost a failed command runs it again.
      if (!stage.world.rules.isDurable) this.#saved.set(id, event.failed ?? [])
      this.#missed.delete(id)
      this.#works.set(id, new Set(this.#works.get(id)).add(stage.application.workOf(id)))
    }
    if (state.comparison.repair !== undefined) this.#repaired.add(id)
    const { missed, sum } = state.comparison.replay
    if (missed !== undefined && !this.#missed.has(id)) {
      this.#missed.add(id)
      stage.act('changedReplay', id)
      const index = missed.hash?.index ?? sum![0]
      this.#oldCode(id, index, `another state after entry ${index}`)
    }
    const stop = this.#open.get(id)
    if (stop === undefined) return
    const covered = state.snapshots.latest?.index ?? 0
    const changed = this.#changes(id, stop).find((index) => index > covered && index <= stop.index)
    const isDone = state.catchUp === 'done'
    const isConfirmed = [...state.comparison.peers.values()].some(({ report }) => report?.manifest)
    const mayGoOn = stage.acceptedLosses.has(id) || isConfirmed || state.comparison.difference
    stage.demand(
      !isDone || changed === undefined || Boolean(mayGoOn),
      'another state is noticed',
      () => `${id} goes on, and entry ${changed!} has another effect than before its stop`,
    )
    if (isDone) this.#open.delete(id)
  }

  /** Starts the old code again, or accepts the loss. */
  #onRefusal(id: NodeId, { index, message }: ReplayDiffers): void {
    const { stage } = this
    const { application, acceptedLosses, chance, cluster } = stage
    const old = this.#oldCode(id, index, message)
    stage.act('refusedState', `${id} at entry ${index}`)
    if (old !== undefined && chance.is(0.7)) application.bugs.set(id, old.bug)
    else acceptedLosses.set(id, Math.max(index, acceptedLosses.get(id) ?? 0))
    cluster.clock.after(20, () => cluster.server(id)!.start())
  }

  /** The voters contradict a start. The cause may be a bug of its code, or a fault that its state has kept. */
  #onOutvoted(id: NodeId, { index, message }: ReplayDiffers): void {
    const { stage } = this
    const { application, acceptedLosses, chance, cluster } = stage
    stage.demand(application.firstSplit <= index, 'no false alarm', () => `${id} says: ${message}`)
    stage.act('outvotedStart', `${id} at entry ${index}`)
    if (application.workOf(id).bug !== NO_BUG && chance.is(0.7)) application.bugs.set(id, NO_BUG)
    else acceptedLosses.set(id, Math.max(index, acceptedLosses.get(id) ?? 0))
    cluster.clock.after(20, () => cluster.server(id)!.start())
  }

  /** The last start in which an entry had another effect. Without one, the alarm is false. */
  #oldCode(id: NodeId, index: Index, alarm: string): Work | undefined {
    const { application, world } = this.stage
    const works = [...(this.#works.get(id) ?? [])]
    const stop = works.findLast((it) => this.#changes(id, it).length > 0)
    // A database keeps what earlier starts have committed, and a repair brings what other servers have done.
    const hasInherited = world.rules.isDurable || this.#repaired.has(id)
    const isTrue = stop !== undefined || (hasInherited && application.firstSplit <= index)
    this.stage.demand(isTrue, 'no false alarm', () => `${id} says: ${alarm}`)
    return stop
  }

  /** The entries of which the running code has made something else. */
  #changes(id: NodeId, { words: before }: Work): readonly Index[] {
    const { words } = this.stage.application.workOf(id)
    const saved = this.#saved.get(id) ?? []
    return [...words.keys()].filter(
      (at) => before.has(at) && before.get(at) !== words.get(at) && !saved.includes(at),
    )
  }
}
