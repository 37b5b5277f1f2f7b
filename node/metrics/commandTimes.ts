import type { LeaderState } from '../../lib/protocol/state.ts'
import type { Index, Millis, NodeId } from '../../lib/protocol/types.ts'
import { Recorder } from './histogram.ts'

/** Commands that a leader appended in one turn. */
interface Appended {
  readonly last: Index
  readonly count: number
  readonly proposedAt: Millis
}

/** Batches that are followed at a time. A server that is further behind is not measured. */
const MAX_FOLLOWED = 1_024

/** Measures how long a leader's commands take until they are committed, and until each server has them. */
export class CommandTimes {
  readonly commitTime = new Recorder()
  readonly #ackTimes = new Map<NodeId, Recorder>()
  #appended: Appended[] = []
  /** How many batches were removed from the start of `#appended`. */
  #removed = 0
  /** For each server, the number of the first batch that it lacks. */
  readonly #acked = new Map<NodeId, number>()
  #committed = 0
  #progress: LeaderState['progress'] | undefined

  ackTimeOf(id: NodeId): Recorder {
    const known = this.#ackTimes.get(id)
    if (known !== undefined) return known
    const made = new Recorder()
    this.#ackTimes.set(id, made)
    return made
  }

  /** Forgets the servers that have left. */
  keepOnly(ids: readonly NodeId[]): void {
    for (const id of this.#ackTimes.keys()) {
      if (ids.includes(id)) continue
      this.#ackTimes.delete(id)
      this.#acked.delete(id)
    }
  }

  onAppended(appended: Appended): void {
    this.#appended.push(appended)
    if (this.#appended.length > MAX_FOLLOWED) this.#remove(MAX_FOLLOWED / 2)
  }

  onProgress(progress: LeaderState['progress'], own: NodeId, commitIndex: Index, at: Millis): void {
    if (this.#appended.length === 0 || progress === this.#progress) return
    this.#progress = progress
    let first = (this.#committed = this.#record(this.commitTime, this.#committed, commitIndex, at))
    for (const { id, match } of progress) {
      if (id === own) continue
      const next = this.#record(this.ackTimeOf(id), this.#acked.get(id) ?? 0, match, at)
      this.#acked.set(id, next)
      if (next < first) first = next
    }
    if (first - this.#removed >= 64) this.#remove(first - this.#removed)
  }

  /** The server leads no longer. */
  clear(): void {
    if (this.#appended.length > 0) this.#remove(this.#appended.length)
  }

  /** Records the batches from number `from` on that end at `index` or before. Returns the number of the next one. */
  #record(recorder: Recorder, from: number, index: Index, at: Millis): number {
    let next = Math.max(from, this.#removed)
    for (;;) {
      const batch = this.#appended[next - this.#removed]
      if (batch === undefined || batch.last > index) return next
      recorder.record(at - batch.proposedAt, batch.count)
      next++
    }
  }

  #remove(count: number): void {
    this.#appended = this.#appended.slice(count)
    this.#removed += count
  }
}
