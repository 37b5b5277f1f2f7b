import type { State } from '../../../lib/protocol/state.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index, NodeId } from '../../../lib/protocol/types.ts'
import type { Stage } from './stage.ts'

/** A server has found that a fault of its own machine makes it differ. */
interface Known {
  readonly entry: Index
  readonly voters: string
  /** The save that was under way then. A crash before its end may lose the finding. */
  readonly save: number
  isSaved: boolean
}

/** Checks that servers raise no false alarm, and forget no true one. */
export class Differences {
  readonly #known = new Map<NodeId, Known>()

  constructor(private readonly stage: Stage) {
    stage.step$.subscribe(({ id, step, before }) => {
      if (before?.comparison.difference) this.#checkResults(id, step)
      this.#onState(id, step.state)
    })
    stage.stopped$.subscribe(({ id }) => {
      if (this.#known.get(id)?.isSaved === false) this.#known.delete(id)
    })
  }

  /** Call it when a server gives anything to the application. */
  checkSilent(id: NodeId, what: string): void {
    const difference = this.stage.statusOf(id)?.difference
    // The step that ends a restore answers reads from the new state, before `status$` shows it.
    const isRestoring = this.stage.stateOf(id)?.snapshots.restoring !== undefined
    this.stage.demand(
      difference === undefined || isRestoring,
      'silent while differing',
      () => `${id} differs at entry ${difference!.index}, and gives ${what}`,
    )
  }

  /** A server has given out a state that is wrong at these entries, and that no other server has. */
  checkUnknown(id: NodeId, what: string, wrong: readonly Index[]): void {
    const known = this.#known.get(id)
    if (known === undefined || known.voters !== this.#voters) return
    this.stage.demand(
      !wrong.includes(known.entry),
      'a difference is not forgotten',
      () => `${id} knew that it differs at entry ${known.entry}, and gives ${what} with that entry`,
    )
  }

  /** Other voters can make another majority. */
  get #voters(): string {
    return String(this.stage.cluster.membership.members?.index)
  }

  #checkResults(id: NodeId, { state, applied }: Step): void {
    this.stage.demand(
      !state.comparison.difference || applied.every(({ results }) => results.length === 0),
      'silent while differing',
      () => `${id} differs, and gives results`,
    )
  }

  #onState(id: NodeId, { comparison: { difference }, lastSave, pendingSaves }: State): void {
    if (difference === undefined) return
    const { application } = this.stage
    this.stage.demand(
      difference.index >= application.firstSplit,
      'no false alarm',
      () => `${id} finds ${JSON.stringify(difference)}, but all servers did the same up to there`,
    )
    const struck = [...application.struck].filter(([index]) => index <= difference.index)
    const [entry, server] = struck.at(-1) ?? []
    const isOwn =
      server === id &&
      (difference.kind === 'outcome' ? entry === difference.index : struck.length === 1)
    if (!isOwn) return
    if (this.#known.get(id)?.entry !== entry)
      this.#known.set(id, { entry: entry!, voters: this.#voters, save: lastSave, isSaved: false })
    const known = this.#known.get(id)!
    known.isSaved ||= pendingSaves.every(({ sequence }) => sequence > known.save)
  }
}
