import type { ChunkRead, ReadChunk } from '../../../lib/protocol/storage.ts'
import type { Index, Millis } from '../../../lib/protocol/types.ts'
import { crc32 } from '../../../lib/support/crc32.ts'
import type { DurableMachine, DurableSnapshot } from '../../../lib/types/durableMachine.ts'
import { MARKER } from '../common/marker.ts'
import { callMachine, runTask, type Task } from './tasks.ts'

export interface FrozenDatabase {
  readonly snapshot: DurableSnapshot
  /** The last entry in it. */
  readonly index: Index
  /** Bytes that were read so far, with the marker, and their CRC-32. */
  end: number
  checksum: number
  /** Backups that read it. */
  backups: number
  /** Absent while the machine checks the snapshot. */
  checked?: { readonly finding?: string | undefined; readonly error?: unknown }
  /** When a reader last got a byte of the reserve. */
  drippedAt: Millis
}

export interface Checks {
  now(): Millis
  /** Whether this server keeps its database in spite of this damage. */
  isKept(finding: string): boolean
  onChecked(finding: string | undefined): void
}

/** While a check runs, the last bytes leave one at a time, so that no reader takes this server for dead. */
const RESERVE_BYTES = 4096
const DRIP_MS = 2_000

type Chunk = Pick<ChunkRead, 'bytes' | 'isLast' | 'checksum'>

/** Ends a transfer with a wrong checksum. The follower drops what it has, and asks for the first chunk. */
const START_AGAIN: Chunk = { bytes: new Uint8Array(), isLast: true, checksum: 0 }

/**
 * Reads the snapshot for followers from the database itself. That is newer than the snapshot's metadata says: a
 * follower skips the entries in between, as it does after a restart.
 */
export class SnapshotSource {
  #frozen: FrozenDatabase | undefined

  constructor(
    private readonly machine: Pick<DurableMachine<never, unknown>, 'snapshot'>,
    private readonly chunkBytes: number,
    private readonly checks: Checks,
  ) {}

  /** Whether a snapshot is open that no backup reads. */
  get isClosable(): boolean {
    return this.#frozen?.backups === 0
  }

  has(frozen: FrozenDatabase): boolean {
    return frozen === this.#frozen
  }

  /** Freezes the database for a backup. Returns nothing while an older snapshot is open: a machine has only one. */
  *hold(present: Index): Task<FrozenDatabase | undefined> {
    const frozen = (this.#frozen ??= yield* this.#freeze(present))
    if (frozen.index < present) return undefined
    frozen.backups++
    return frozen
  }

  /** Closes the snapshot after its last backup, unless a follower has begun to read it. */
  *release(frozen: FrozenDatabase): Task {
    frozen.backups--
    if (this.has(frozen) && this.isClosable && frozen.end === MARKER.length) yield* this.close()
  }

  /** Call it between transactions. `present` is the last entry in the database. Returns nothing while the chunk awaits the check. */
  *read({ index, offset }: ReadChunk, present: Index): Task<Chunk | undefined> {
    // The marker travels alone, so that a follower that is down freezes nothing.
    if (offset === 0) return { bytes: MARKER, isLast: false, checksum: undefined }
    if (this.#frozen !== undefined && this.#frozen.index < index) yield* this.close()
    const frozen = (this.#frozen ??= yield* this.#freeze(present))
    // The follower has the beginning of a database that was frozen earlier.
    if (offset > frozen.end) return START_AGAIN
    const { snapshot } = frozen
    const start = offset - MARKER.length
    const length = Math.min(this.chunkBytes, this.#freeBytes(frozen, start))
    if (length === 0 && start < snapshot.size) return undefined
    const bytes = yield* callMachine('read its snapshot', present + 1, () =>
      snapshot.read(start, length),
    )
    const unseen = bytes.subarray(frozen.end - offset)
    frozen.checksum = crc32(unseen, frozen.checksum)
    frozen.end += unseen.length
    const isLast = start + bytes.length === snapshot.size
    return { bytes, isLast, checksum: isLast ? frozen.checksum : undefined }
  }

  /** How many bytes from `start` on may leave. */
  #freeBytes(frozen: FrozenDatabase, start: number): number {
    const { checked, snapshot } = frozen
    const rest = snapshot.size - start
    if (checked !== undefined) {
      if ('error' in checked) throw checked.error
      return checked.finding === undefined || this.checks.isKept(checked.finding) ? rest : 0
    }
    if (rest > RESERVE_BYTES) return rest - RESERVE_BYTES
    if (rest <= 1 || this.checks.now() - frozen.drippedAt < DRIP_MS) return 0
    frozen.drippedAt = this.checks.now()
    return 1
  }

  *#freeze(index: Index): Task<FrozenDatabase> {
    const snapshot = yield* callMachine(`take a snapshot after entry ${index}`, index + 1, () =>
      this.machine.snapshot(),
    )
    const read = { end: MARKER.length, checksum: crc32(MARKER), drippedAt: this.checks.now() }
    const frozen: FrozenDatabase = { snapshot, index, ...read, backups: 0 }
    const onChecked = (checked: NonNullable<FrozenDatabase['checked']>): void => {
      frozen.checked = checked
      this.checks.onChecked(checked.finding)
    }
    runTask(
      callMachine('check its snapshot', index + 1, () => snapshot.check?.()),
      (finding) => onChecked({ finding }),
      (error) => onChecked({ error }),
    )
    return frozen
  }

  *close(): Task {
    const frozen = this.#frozen
    this.#frozen = undefined
    if (frozen === undefined) return
    yield* callMachine('close its snapshot', frozen.index + 1, () => frozen.snapshot.close())
  }
}
