import type { SchedulerLike, Subscription } from 'rxjs'
import type { State } from '../../lib/protocol/state.ts'
import type { Millis } from '../../lib/protocol/types.ts'
import type { Described } from '../../lib/types/adapterTypes.ts'

/** Something that the node waits for. `progress` changes while it advances, and is `undefined` while nothing waits. */
interface Wait {
  readonly code: string
  readonly what: string
  readonly progress: (state: State) => number | undefined
}

const WAITS: readonly Wait[] = [
  {
    code: 'storage-stalled',
    what: 'the log is not loaded: check the storage, and the database of a durable machine',
    progress: ({ disk }) => (disk.isLoaded ? undefined : 0),
  },
  {
    code: 'storage-stalled',
    what: 'the storage does not acknowledge a save: check the disk',
    progress: ({ pendingSaves, disk }) => (disk.isFull ? undefined : pendingSaves[0]?.sequence),
  },
  {
    code: 'storage-stalled',
    what: "a snapshot does not advance: check the disk, the machine's `snapshot`, and whether it waits for a consumer",
    progress: ({ snapshots: { writing, latest } }) => writing && writing.end + (latest?.index ?? 0),
  },
  {
    code: 'machine-stalled',
    what: 'the state machine applies no committed entry: check its database, or whether it waits for a snapshot because the memory is short',
    progress: ({ commitIndex, appliedIndex, snapshots, comparison }) =>
      commitIndex > appliedIndex && !snapshots.restoring && !comparison.repair?.loss
        ? appliedIndex
        : undefined,
  },
  {
    code: 'machine-stalled',
    what: 'no server sends its database: start a majority, with one server that has a database',
    progress: ({ comparison, snapshots }) =>
      comparison.repair?.loss && !snapshots.restoring ? (snapshots.receiving?.end ?? 0) : undefined,
  },
]

/** Of each of `WAITS`. */
type Progress = readonly (number | undefined)[]

const POOL =
  '. This storage has no thread of its own, so it may also wait for the thread pool of Node.js, which the application can fill ' +
  'with password hashes or compression: raise UV_THREADPOOL_SIZE, or use file() and allow worker threads'

/** Writes a notice when the storage or the machine has not advanced between two looks. */
export class HangWatch {
  #state: State | undefined
  #timer: Subscription | undefined
  readonly #noticed = new Map<Wait, number>()

  constructor(
    private readonly notice: (code: string, message: string) => void,
    private readonly interval: Millis,
    private readonly scheduler: SchedulerLike,
    private readonly storage?: Described,
  ) {}

  onState(state: State): void {
    this.#state = state
    // An idle server without peers has no timers, so that its process can end.
    if (this.#timer !== undefined && state.members.voters.length > 1) return
    if (WAITS.some((wait) => this.#isNew(wait, state))) {
      this.#timer ??= this.#compareLater(WAITS.map((wait) => wait.progress(state)))
    } else this.stop()
  }

  /** It keeps no state, whose log a snapshot may free meanwhile. */
  #compareLater(before: Progress): Subscription {
    return this.scheduler.schedule(() => this.#compare(before), this.interval)
  }

  stop(): void {
    this.#timer?.unsubscribe()
    this.#timer = undefined
  }

  #isNew(wait: Wait, state: State): boolean {
    const progress = wait.progress(state)
    return progress !== undefined && progress !== this.#noticed.get(wait)
  }

  #compare(before: Progress): void {
    const state = this.#state!
    const hung = WAITS.filter(
      (wait, i) => this.#isNew(wait, state) && wait.progress(state) === before[i],
    )
    for (const wait of hung) this.#noticed.set(wait, wait.progress(state)!)
    this.#timer = undefined
    this.onState(state)
    for (const { code, what } of hung) {
      const mayBePool =
        code === 'storage-stalled' && this.storage?.describe?.().usesThreadPool !== false
      this.notice(code, `for ${this.interval / 1000} s ${what}${mayBePool ? POOL : ''}`)
    }
  }
}
