import {
  AsyncSubject,
  concat,
  concatMap,
  defer,
  filter,
  identity,
  map,
  Observable,
  of,
  type Observer,
} from 'rxjs'
import type { LoadedEvent } from '../../../lib/protocol/events.ts'
import type { DiskEvent, Loaded } from '../../../lib/protocol/storage.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import { commandTraits } from '../../../lib/support/commandList.ts'
import { canReplace } from './damage.ts'
import type { Database } from './database.ts'
import type { Queries } from './queries.ts'
import { wait, type Task } from './tasks.ts'
import type { ReplayCheck } from './replayCheck.ts'
import { canScan } from './barrierHashes.ts'
import type { DriverContext } from './driverContext.ts'
import { isForFollower } from './snapshots.ts'

/** Machines that a stopped node has yet to close. The next node of `raft$` opens the same one. */
const closing = new WeakMap<object, Promise<void>>()

/** Opens a database before the log is loaded, tells the reducer what it has, and closes it at the stop. */
export class Lifetime<C> {
  #onReleased!: () => void
  readonly released = new Promise<void>((resolve) => (this.#onReleased = resolve))
  readonly #opened$ = new AsyncSubject<never>()

  constructor(
    private readonly context: DriverContext<C>,
    private readonly database: Database<C>,
    private readonly queries: Pick<Queries<never, unknown>, 'resume'>,
    private readonly replay: Pick<ReplayCheck, 'saved'>,
  ) {}

  /** Loads the log once the database is open. Chunks for followers come from the database, not from the storage. */
  readonly storage: Storage = (requests) =>
    concat(
      this.#opened$,
      defer(() =>
        requests.pipe(
          filter((request) => !isForFollower(request, this.context.settings.id)),
          this.context.settings.storage,
          this.database.damage ? concatMap((event) => this.#afterDiscard(event)) : identity,
          map((event) => this.#onDiskEvent(event)),
        ),
      ),
    );

  *open(): Task {
    yield* wait(closing.get(this.context.machine))
    yield* this.database.open()
    this.#opened$.complete()
    if (this.database.damage === undefined) this.queries.resume()
  }

  /** Only the log tells whether anything can replace a damaged database. */
  #afterDiscard(event: DiskEvent): Observable<DiskEvent> {
    if (event.type !== 'restored') return of(event)
    return new Observable((subscriber) => this.context.enqueue(this.#discard(event, subscriber)))
  }

  *#discard(loaded: Loaded, observer: Observer<Loaded>): Task {
    if (!canReplace(this.context.settings.protocol, loaded)) throw this.database.damage!
    yield* this.database.discard()
    observer.next(loaded)
    observer.complete()
    this.queries.resume()
  }

  #onDiskEvent(event: DiskEvent): DiskEvent | Omit<LoadedEvent, 'at'> {
    if (event.type === 'restored') {
      this.replay.saved = new Set(event.failed)
      const { version: machineVersion, clock, versionHashes, build } = this.context.machine
      const commands = commandTraits(this.context.machine)
      const audits = canScan(this.context) && { canScan: true as const }
      const machine = { hasClock: clock === true, versionHashes, build, ...commands, ...audits }
      // A crash can leave a backup's database with the rows of the old cluster.
      const isOld = event.snapshot?.origin && this.database.index < event.snapshot.index
      if (isOld) return { ...event, machineVersion, machine }
      const { evidence, facts } = this.database.journal
      const [{ fingerprints }, isDatabaseEmpty] = [facts, this.database.index === 0]
      return { ...event, machineVersion, machine, evidence, fingerprints, isDatabaseEmpty }
    }
    // A database that is as new as the snapshot needs no more of it.
    const isCovered = event.type === 'chunkRead' && event.index <= this.database.index
    return isCovered ? { ...event, isLast: true } : event
  }

  /** Makes the next node with this machine wait for `close`. */
  announceClose(): void {
    closing.set(this.context.machine, this.released)
  }

  *close(): Task {
    try {
      yield* this.database.close()
    } finally {
      if (closing.get(this.context.machine) === this.released) closing.delete(this.context.machine)
      this.#onReleased()
    }
  }
}
