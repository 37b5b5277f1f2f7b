import { filter, firstValueFrom, lastValueFrom, Subject, takeUntil, timer } from 'rxjs'
import { NoSpace, StorageError } from '../../lib/protocol/errors.ts'
import { initialConfiguration } from '../../lib/protocol/members.ts'
import type { DiskEvent, DiskRequest } from '../../lib/protocol/storage.ts'
import type { Millis, SnapshotMeta } from '../../lib/protocol/types.ts'
import type { Storage } from '../../lib/types/adapterTypes.ts'
import { crc32 } from '../../lib/support/crc32.ts'
import { checkedStorage } from '../calls/adapters/checkedStorage.ts'
import { closableStorage } from '../stop/closableStorage.ts'
import { ByteReader } from './byteReader.ts'
import type { FirstSnapshot } from './firstSnapshot.ts'
import type { RestoredCluster, RestoredServers } from './types.ts'

const CHUNK_BYTES = 262_144
/** All writes are durable by then, so a storage that does not complete does no harm. */
const CLOSE_MS = 2_000

/** Sends a request to the storage, and resolves with its answer. */
type Send = (request: DiskRequest) => Promise<DiskEvent>

/** Writes the snapshot and the identity of a new cluster into an empty storage. */
export const writeCluster = (
  storage: Storage,
  { bytes, ...meta }: FirstSnapshot,
  { id, members = [id] }: RestoredServers,
  at: Millis,
): Promise<RestoredCluster> =>
  withEmptyStorage(storage, async (send) => {
    const { index, term } = meta
    const initialMembers = initialConfiguration(members)
    const mark = { ...meta, members: { ...initialMembers, index } }
    const checksum = await writeSnapshot(send, mark, new ByteReader(bytes))
    // Servers that were restored in different ways must refuse each other.
    const seed = members.length > 1 ? JSON.stringify([mark, checksum, at]) : crypto.randomUUID()
    const identity = { id: await identityOf(seed), isConfirmed: true, server: id, initialMembers }
    const reset = { index, term }
    await send({ type: 'save', sequence: 1, term, vote: undefined, batches: [], reset, identity })
    return { id, index, term, identity: identity.id }
  })

async function identityOf(seed: string): Promise<string> {
  const digest = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(seed))
  return Array.from(new Uint8Array(digest, 0, 16), (byte) =>
    byte.toString(16).padStart(2, '0'),
  ).join('')
}

/** Resolves with the CRC-32. It reads one chunk ahead: the last one leaves only after all checks of the source. */
async function writeSnapshot(send: Send, mark: SnapshotMeta, reader: ByteReader): Promise<number> {
  let checksum = 0
  try {
    for (let offset = 0, bytes = await reader.read(CHUNK_BYTES); bytes.length > 0;) {
      const next = await reader.read(CHUNK_BYTES)
      const isLast = next.length === 0
      await send({ type: 'writeChunk', mark, offset, bytes, isLast, checksum: undefined })
      checksum = crc32(bytes, checksum)
      offset += bytes.length
      bytes = next
    }
    return checksum
  } finally {
    await reader.close()
  }
}

async function withEmptyStorage<T>(given: Storage, use: (send: Send) => Promise<T>): Promise<T> {
  const { storage, detach } = closableStorage(checkedStorage(given))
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
    return await use(send)
  } finally {
    // Another process may start on the storage next.
    await lastValueFrom(detach().pipe(takeUntil(timer(CLOSE_MS))), { defaultValue: undefined })
    open.unsubscribe()
  }
}
