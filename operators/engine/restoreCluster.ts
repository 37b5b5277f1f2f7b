import { filter, firstValueFrom, Subject } from 'rxjs'
import { ConfigError, NoSpace, StorageError } from '../../lib/errors.ts'
import { initialConfiguration } from '../../lib/members.ts'
import type { DiskEvent, DiskRequest } from '../../lib/storage.ts'
import type { NodeId, Position, SnapshotMeta } from '../../lib/types.ts'
import type { Storage } from '../adapterTypes.ts'
import { ChunkEncoder } from './machine/chunks.ts'
import { RequestDeduplicator } from './machine/deduplication.ts'

/** The new cluster of one server. */
export interface RestoreClusterOptions {
  /** Id of the server. */
  readonly id: NodeId
  /** The log continues after this index and term. Choose higher ones than any client has seen. */
  readonly position: Position
  /** What `machine.snapshot()` yielded. For a machine without that function: the state, as the only piece. */
  readonly pieces: Iterable<unknown> | AsyncIterable<unknown>
}

/** Sends a request to the storage, and resolves with its answer. */
type Send = (request: DiskRequest) => Promise<DiskEvent>

/**
 * Writes a new cluster of one server into an empty storage, with the state of a backup and without sessions. Start a
 * node on the storage, then add the other servers.
 *
 * Rejects with `ConfigError`, or with `StorageError` if the storage is not empty: nothing was written then. Rejects
 * with `NoSpace`, and with errors of the storage and of `pieces`: empty the storage before you use it.
 */
export async function restoreCluster(
  storage: Storage,
  options: RestoreClusterOptions,
): Promise<void> {
  checkOptions(options)
  const request$ = new Subject<DiskRequest>()
  const event$ = new Subject<DiskEvent>()
  const send: Send = async (request) => {
    const answered = firstValueFrom(event$)
    request$.next(request)
    const answer = await answered
    if (answer.type === 'chunkRefused' || answer.type === 'space') throw new NoSpace()
    return answer
  }
  const loading = firstValueFrom(event$)
  const open = storage(request$)
    .pipe(filter((event) => event.type !== 'notice' || event.code === 'no-space'))
    .subscribe({
      // A storage waits for space, as a server should. Here a person is waiting.
      next: (event) => (event.type === 'notice' ? event$.error(new NoSpace()) : event$.next(event)),
      error: (error: unknown) => event$.error(error),
    })
  try {
    const loaded = await loading
    if (loaded.type !== 'restored' || loaded.term > 0 || loaded.snapshot !== undefined) {
      throw new StorageError('the storage has the data of a server: restore into an empty one')
    }
    await writeCluster(send, options)
  } finally {
    open.unsubscribe()
  }
}

function checkOptions({ id, position }: RestoreClusterOptions): void {
  if (typeof id !== 'string' || id === '') throw new ConfigError('id', id, 'a non-empty string')
  if (![position?.index, position?.term].every((part) => Number.isSafeInteger(part) && part > 0)) {
    throw new ConfigError('position', position, 'an index and a term, each at least 1')
  }
}

async function writeCluster(
  send: Send,
  { id, position, pieces }: RestoreClusterOptions,
): Promise<void> {
  const { index, term } = position
  const initialMembers = initialConfiguration([id])
  await writeSnapshot(send, { index, term, members: { ...initialMembers, index } }, pieces)
  const drawn = crypto.randomUUID().replaceAll('-', '')
  const identity = { id: drawn, isConfirmed: true, server: id, initialMembers }
  const reset = { index, term }
  await send({ type: 'save', sequence: 1, term, vote: undefined, batches: [], reset, identity })
}

async function writeSnapshot(
  send: Send,
  mark: SnapshotMeta,
  pieces: RestoreClusterOptions['pieces'],
): Promise<void> {
  const encoder = new ChunkEncoder(withSessions(pieces))
  try {
    for (let offset = 0; ;) {
      const chunk = await new Promise<{ bytes: Uint8Array; isLast: boolean }>((resolve, reject) =>
        encoder.next((bytes, isLast) => resolve({ bytes, isLast }), reject),
      )
      await send({ type: 'writeChunk', mark, offset, ...chunk, checksum: undefined })
      if (chunk.isLast) return
      offset += chunk.bytes.length
    }
  } finally {
    encoder.close()
  }
}

/** Each snapshot begins with the table of sessions, which is empty here. */
async function* withSessions(pieces: RestoreClusterOptions['pieces']): AsyncGenerator<unknown> {
  yield* new RequestDeduplicator().pieces()
  yield* pieces
}
