import { Observable, type Subscriber } from 'rxjs'
import type { Event } from '../../lib/protocol/events.ts'
import { isNote } from '../../lib/protocol/additions/notes/notes.ts'
import { isRoutine } from '../../lib/protocol/additions/shortcuts/routine.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { Step } from '../../lib/protocol/turn.ts'

export type Concern = keyof ReturnType<typeof concernsOf>

/** What a routine step has work for. A notable step belongs to every concern. */
function concernsOf(before: State, { state, save, disk, send, capture, events }: Step) {
  const { snapshots, comparison, appliedIndex } = state
  const hasSnapshotWork = snapshots !== before.snapshots || snapshots.writing !== undefined
  return {
    all: true,
    notable: false,
    disk: save !== undefined || disk.length > 0,
    network: send.length > 0,
    leading: state.role.type === 'leader',
    notes: events.some(hasNote),
    snapshots: hasSnapshotWork || capture !== undefined || disk.length > 0,
    /** How far results are reported, and whether that may be written down. */
    results:
      appliedIndex !== before.appliedIndex ||
      comparison !== before.comparison ||
      state.disk !== before.disk ||
      hasSnapshotWork,
  }
}

const hasNote = (event: Event): boolean =>
  event.type === 'received' && isNote(event.envelope.message)

interface Listener {
  readonly concern: Concern
  readonly subscriber: Subscriber<Step>
}

/**
 * The steps of a node as one hot stream for each concern, so that an effect sees only steps that may have work for it. Effects
 * get a step in the order in which they have subscribed.
 */
export class Steps {
  #listeners: readonly Listener[] = []

  constructor(
    /** The step that effects get at present, or have got last. */
    public latest: Step,
  ) {}

  about(concern: Concern): Observable<Step> {
    return new Observable((subscriber) => {
      const listener = { concern, subscriber }
      this.#listeners = [...this.#listeners, listener]
      return () => (this.#listeners = this.#listeners.filter((it) => it !== listener))
    })
  }

  next(step: Step): void {
    const before = this.latest.state
    this.latest = step
    const concerns = isRoutine(before, step) ? concernsOf(before, step) : undefined
    for (const { concern, subscriber } of this.#listeners)
      if (concerns === undefined || concerns[concern]) subscriber.next(step)
  }
}
