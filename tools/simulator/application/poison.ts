import { noop } from 'rxjs'
import type { Index } from '../../../lib/protocol/types.ts'
import type { Running, Stage } from './stage.ts'

/** Two deaths narrow the search for the commit. Three more deaths pause the consumer. */
const MAX_DEATHS = 5

const POLL_MS = 100
const SNAPSHOT_MS = 70

/** A commit whose handler ends the process, and the operator who resumes paused consumers. */
export class Poison {
  #index: Index | undefined
  #isWanted = false
  #deaths = 0

  constructor(
    private readonly stage: Stage,
    private readonly name: string,
    private readonly giveUp: (index: Index) => void,
    private readonly mayHaveFailed: (index: Index) => boolean,
  ) {}

  missing(): string | undefined {
    const { stage } = this
    // A leader that differs runs no consumer, and without a majority every leader does.
    if (stage.stateOf(stage.leader?.id ?? '')?.comparison.difference) this.#index = undefined
    // A fault can strike the command in a replay, and a failed command reaches no handler.
    if (this.#index !== undefined && this.mayHaveFailed(this.#index)) this.#index = undefined
    return this.#index === undefined ? undefined : `nobody reports a pause at entry ${this.#index}`
  }

  start(): void {
    const { chance, cluster, end } = this.stage
    if (this.stage.has('deadlyCommits') && chance.is(0.3))
      cluster.clock.after(chance.between(0, end), () => this.arm())
    this.#poll()
  }

  /** Makes the next commit deadly. */
  arm(): void {
    this.#isWanted = true
  }

  get index(): Index | undefined {
    return this.#index
  }

  /** Returns whether the commit ends this process. */
  kills({ id, server }: Running, index: Index, isRepeated: boolean): boolean {
    const { stage } = this
    const { clock } = stage.cluster
    // The next leader must get it too. But a repeated commit may be done, and a struck one may fail there.
    const isDue = !isRepeated && !stage.model.struck.has(index)
    if (this.#isWanted && stage.hasFaults && isDue) [this.#isWanted, this.#index] = [false, index]
    if (index !== this.#index) return false
    stage.act('deadlyCommit', `${index} at ${id}`)
    stage.demand(
      ++this.#deaths <= MAX_DEATHS,
      'a deadly commit pauses its consumer',
      () => `entry ${index} has ended ${this.#deaths} leaders`,
    )
    clock.after(0, () => server.crash(stage.chance.next()))
    clock.after(stage.chance.between(1, 60), () => server.start())
    // Then only snapshots know of this death.
    clock.after(SNAPSHOT_MS, () => {
      for (const other of stage.running)
        stage.at(other, ({ node }) => node.snapshot().subscribe({ error: noop }))
    })
    return true
  }

  /** Other faults can also end three leaders during one commit. */
  #poll(): void {
    const { stage } = this
    stage.cluster.clock.after(POLL_MS, () => {
      stage.atAny((at) => {
        for (const status of at.node.consumerStatus())
          if (status.state === 'paused') this.#resume(at, status.name, status.blockedAt)
      })
      this.#poll()
    })
  }

  /** Skips the commit, or corrects the handler and retries it. */
  #resume({ id, node }: Running, name: string, index: Index): void {
    const isDeadly = name === this.name && index === this.#index
    const skips = isDeadly && this.stage.chance.is(0.5)
    this.stage.act('resumeConsumer', `${name} at ${id}, ${skips ? 'after' : 'with'} entry ${index}`)
    if (isDeadly) this.#index = undefined
    if (skips) this.giveUp(index)
    node.resumeConsumer(name, { skip: skips ? index : undefined }).subscribe({ error: noop })
  }
}
