import { ReplayFailed } from '../../../lib/protocol/errors.ts'
import type { Envelope } from '../../../lib/protocol/messages.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index, NodeId } from '../../../lib/protocol/types.ts'
import type { Applied } from '../../../lib/types/node.ts'
import type { Stage } from './stage.ts'
import { NO_BUG } from './world.ts'

/** One incarnation, until it is ready. */
interface Start {
  /** The entries whose success a server had reported before it. A later success races with its check, and the comparison finds that. */
  readonly succeeded: ReadonlySet<Index>
  /** The last entry that was committed before it. */
  readonly last: Index
  /** The successes up to `last` that its check has yet to pass. No caller waits for those entries. */
  readonly unchecked: Index[]
  /** Where its replay ends at the earliest: a late message or an old leader can name a lower commit index. */
  end: Index
  /** The failures that it had saved: they stay failures. */
  saved: readonly Index[]
  /** The entries that its code has failed, and that no snapshot has brought since. */
  failed: Index[]
}

/** Checks that a success stays a success, and acts as the operator of a server that stops for that. */
export class Replays {
  readonly #starts = new Map<NodeId, Start>()
  /** The entries whose success each server has reported, while it has its own state. */
  readonly #reported = new Map<NodeId, Index[]>()
  /** The `acceptLossUpTo` with which each server was last ready. Only a new value covers later entries. */
  readonly #spent = new Map<NodeId, Index>()

  constructor(private readonly stage: Stage) {
    stage.started$.subscribe(({ id }) => {
      const { last } = stage.model
      const succeeded = new Set([...this.#reported.values()].flat())
      this.#starts.set(id, { succeeded, last, unchecked: [], end: last, saved: [], failed: [] })
    })
    stage.stopped$.subscribe(({ id, error }) => {
      if (error instanceof ReplayFailed) this.#onRefusal(id, error)
    })
    // Otherwise a crash can take the only bookmark, and a heartbeat can end a replay early.
    if (stage.hasBookmarks) stage.step$.subscribe(({ id, step }) => this.#onStep(id, step))
  }

  /** Rolls a bug back. If sound code fails the command, a fault has let it succeed, and the operator accepts its loss. */
  #onRefusal(id: NodeId, { index, lastIndex, message }: ReplayFailed): void {
    const { stage } = this
    const { application, cluster } = stage
    stage.demand(
      application.hasThrown(id, index) && application.succeeded.has(index),
      'no false alarm',
      () => `${id} stopped: ${message}`,
    )
    stage.act('refusedReplay', `${id} at entry ${index}`)
    application.bugs.set(id, NO_BUG)
    if (stage.model.commitAt(index)?.word === undefined) stage.acceptedLosses.set(id, lastIndex)
    cluster.clock.after(20, () => cluster.server(id)!.start())
  }

  #onStep(id: NodeId, step: Step): void {
    const start = this.#starts.get(id)
    this.#noteSuccesses(id, start, step)
    if (start === undefined) return
    const { comparison } = step.state
    this.#follow(start, step)
    this.#forgetUndone(id, start, comparison.replay.start?.isCopying === true)
    const { catchUp, snapshots, appliedIndex } = step.state
    const hasSnapshot = (index: Index): boolean => index <= (snapshots.writing?.meta?.index ?? 0)
    const isSaved = (index: Index): boolean => step.save?.failed?.includes(index) === true
    const accepted = this.stage.acceptedLosses.get(id) ?? 0
    const lost = start.failed.filter(
      (index) =>
        index > accepted &&
        accepted === (this.#spent.get(id) ?? 0) &&
        start.succeeded.has(index) &&
        !start.saved.includes(index) &&
        this.#isKnown(index),
    )
    const final = lost.find((index) => catchUp === 'done' || hasSnapshot(index) || isSaved(index))
    this.stage.demand(
      final === undefined,
      'a success stays a success',
      () => `${id} goes on without entry ${final!}, which has succeeded and fails in its replay`,
    )
    if (catchUp !== 'done') return
    this.stage.demand(
      appliedIndex >= start.end,
      'a success stays a success',
      () => `${id} turns ready at entry ${appliedIndex}, and has not replayed entry ${start.end}`,
    )
    this.#forgetUndone(id, start, true)
    this.#spent.set(id, accepted)
    this.#starts.delete(id)
  }

  #noteSuccesses(id: NodeId, start: Start | undefined, { events, applied, state }: Step): void {
    const reported = this.#reported.get(id) ?? []
    const { last = 0, unchecked = [] } = start ?? {}
    const isChecked = state.comparison.replay.start === undefined
    // Until the check of its start ends, the gate of such a machine lets no caller pass.
    const hasCallers = isChecked || !state.config.machine?.commands
    for (const { results } of hasCallers ? applied : [])
      for (const { ok, index } of results as readonly Result[])
        if (ok) (index <= last ? unchecked : reported).push(index)
    const isReplaced = events.some((it) => it.type === 'pieceRestored' && !it.isKept)
    if (isChecked || isReplaced) reported.push(...unchecked.splice(0))
    this.#reported.set(id, isReplaced ? [] : reported)
  }

  #follow(start: Start, { events }: Step): void {
    for (const event of events) {
      if (event.type === 'received') start.end = Math.min(start.end, commitIn(event.envelope))
      if (event.type === 'restored') start.saved = event.failed ?? []
      if (event.type === 'pieceRestored' && event.isLast && !event.isKept) start.failed = []
      if (event.type !== 'applied') continue
      for (const { results } of event.batches)
        for (const { ok, index } of results as readonly Result[]) if (!ok) start.failed.push(index)
    }
  }

  /** Forgets a server's success once its replay has rightly failed that entry, because it then reports only the failure. */
  #forgetUndone(id: NodeId, { failed, saved }: Start, mayFailAny: boolean): void {
    const undone = failed.filter((index) => mayFailAny || saved.includes(index))
    if (undone.length === 0) return
    this.#reported.set(
      id,
      this.#reported.get(id)!.filter((index) => !undone.includes(index)),
    )
  }

  #isKnown(index: Index): boolean {
    return [...this.#reported.values()].some((indexes) => indexes.includes(index))
  }
}

/** A heartbeat does not count: it names only entries that its receiver has. */
function commitIn({ message }: Envelope): Index {
  if (message.type === 'append') return message.commit
  return message.type === 'readIndexReply' ? message.index : Infinity
}

type Result = Applied<unknown, unknown>
