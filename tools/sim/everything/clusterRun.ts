import { noop } from 'rxjs'
import type { Millis } from '../../../lib/types.ts'
import { DeadlineMonitor } from '../../../testing/simulation/deadlineMonitor.ts'
import { scheduled } from '../../../testing/simulation/faults/chaos.ts'
import type { FaultEvent } from '../../../testing/simulation/faults/faults.ts'
import { Injector } from '../../../testing/simulation/faults/injector.ts'
import { AdminWorkload } from '../../../testing/simulation/members/adminWorkload.ts'
import { Backups } from './backups.ts'
import { Callers } from './callers.ts'
import { Consumers, type Handled } from './consumers.ts'
import { Operator } from './operator.ts'
import type { Stage } from './stage.ts'
import { States } from './states.ts'
import { Subscribers } from './subscribers.ts'

const [EVENTS, EVENTS_PER_MS] = [400_000, 50]

/** All who act on one cluster. */
export class ClusterRun {
  readonly states: States
  readonly callers: Callers
  readonly subscribers: Subscribers
  readonly consumers: Consumers
  readonly operator: Operator
  readonly backups: Backups

  constructor(
    readonly stage: Stage,
    handled: Handled,
  ) {
    this.states = new States(stage)
    this.callers = new Callers(stage, this.states)
    this.subscribers = new Subscribers(stage, this.states)
    this.consumers = new Consumers(stage, this.states, handled)
    this.operator = new Operator(stage, this.states)
    this.backups = new Backups(stage, this.callers, this.consumers)
  }

  /** Starts the cluster, and runs it until its faults have ended. */
  async runWithFaults(faults: readonly FaultEvent[]): Promise<void> {
    const { stage } = this
    const { cluster, recorder, end } = stage
    const injector = new Injector(cluster, recorder)
    cluster.clock.limit(EVENTS + EVENTS_PER_MS * end)
    cluster.startInitialMembers()
    const injection = scheduled(faults, cluster.clock).subscribe((fault) => injector.inject(fault))
    while (stage.hasFaults && !this.consumers.haveBegun) await stage.runUntil(stage.now + POLL_MS)
    new AdminWorkload(cluster, recorder, new DeadlineMonitor(noop), end, {
      changes: 1_500,
      transfers: 700,
    })
    for (const actor of [this.callers, this.consumers, this.operator, this.backups]) actor.start()
    await stage.runUntil(end)
    injection.unsubscribe()
    injector.heal()
    // They would stop at their next read, in the middle of a check.
    for (const server of cluster.running) if (server.disk.isCorrupt) server.crash(0)
    recorder.healed()
    await stage.until('consumers begin', () =>
      this.consumers.haveBegun ? undefined : 'a consumer has no position',
    )
    await stage.until('a deadly commit pauses its consumer', () => this.consumers.poison.missing())
  }
}

const POLL_MS: Millis = 10
