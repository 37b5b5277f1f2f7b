import { isWanted } from '../../../lib/protocol/snapshots/take.ts'
import type { DiskRequest, ReadChunk } from '../../../lib/protocol/storage.ts'
import type { Position } from '../../../lib/protocol/types.ts'
import type { Capture } from '../../../operators/engine/effects/snapshots.ts'
import { MARKER } from '../common/marker.ts'
import type { Database } from './database.ts'
import { Receivers } from './receivers.ts'
import { runTask, type Task } from './tasks.ts'
import type { DriverContext } from './driverContext.ts'

export const isForFollower = (request: DiskRequest, ownId: string): request is ReadChunk =>
  request.type === 'readChunk' && request.reader !== ownId

/** Sends the database to followers as a snapshot, and lets the log be compacted once they and the database can do without it. */
export class Snapshots<C> {
  readonly receivers = new Receivers()
  /** Finishes this server's snapshot, unless a follower still needs the log. */
  tryCompact: (() => void) | undefined
  /** Requests for chunks that await the check of the snapshot, by reader. */
  readonly #withheld = new Map<string, ReadChunk>()

  constructor(
    private readonly context: DriverContext<C>,
    private readonly database: Database<C>,
  ) {}

  *readChunk(request: ReadChunk): Task {
    const database = this.database
    // A new leader may still restore this snapshot itself. It asks again, as for a lost chunk.
    if (this.context.stopped !== undefined || database.index < request.index) return
    if (this.context.step.state.comparison.audit.saved.damage !== undefined) return
    this.#withheld.delete(request.reader)
    const chunk = yield* database.source.read(request, database.index)
    if (chunk === undefined) return void this.#withheld.set(request.reader, request)
    const at = this.context.scheduler.now()
    this.receivers.onChunk(request.reader, request.offset, at)
    this.context.events.next({ ...request, ...chunk, type: 'chunkRead', at })
  }

  /** The check of the snapshot has ended. `reason` names the damage that it has found. */
  onChecked(reason: string | undefined): void {
    if (reason !== undefined)
      this.context.events.next({ type: 'damageFound', at: this.context.scheduler.now(), reason })
    const requests = [...this.#withheld.values()]
    this.#withheld.clear()
    for (const request of requests) this.context.enqueue(this.readChunk(request))
  }

  /** This server's own snapshot is the marker alone, written once the database is on disk. */
  capture(position: Position): Capture {
    let isClosed = false
    const next: Capture['next'] = (give) => {
      const tryCompact = (): void => {
        const isRequested = isWanted(this.context.step.state)
        if (isRequested || !this.receivers.needLog(this.context.step, position.index))
          give(MARKER, true)
      }
      const onSynced = (): void => {
        if (isClosed) return
        this.tryCompact = tryCompact
        tryCompact()
      }
      this.context.enqueue(this.#startSync(onSynced))
    }
    const close = (): void => {
      isClosed = true
      this.tryCompact = undefined
    }
    return { position, next, close }
  }

  *#startSync(onSynced: () => void): Task {
    yield* this.database.awaitSync()
    if (this.context.stopped !== undefined) return
    runTask(this.database.sync(), onSynced, (error) => this.context.fail(error))
  }
}
