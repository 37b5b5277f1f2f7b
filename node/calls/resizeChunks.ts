import { defer, filter, map, merge, observeOn, Subject, tap, type SchedulerLike } from 'rxjs'
import type { ChunkRead, DiskRequest, ReadChunk } from '../../lib/protocol/storage.ts'
import type { NodeId } from '../../lib/protocol/types.ts'
import type { Storage } from '../../lib/types/adapterTypes.ts'

interface Settings {
  readonly id: NodeId
  readonly snapshotChunkBytes: number | undefined
  readonly turnScheduler: SchedulerLike
}

/** A chunk for another server, of which the storage has read `length` bytes. */
interface Draft {
  readonly request: ReadChunk
  readonly bytes: Uint8Array
  readonly length: number
}

/** Gives other servers chunks of `snapshotChunkBytes`, whatever size the storage reads: cuts long ones, and joins short ones. */
export function resizeChunks(storage: Storage, settings: Settings): Storage {
  const { id, snapshotChunkBytes: size, turnScheduler } = settings
  if (size === undefined) return storage
  return (requests) =>
    defer(() => {
      const drafts = new Map<NodeId, Draft>()
      const continued$ = new Subject<ReadChunk>()
      const begin = (request: DiskRequest): boolean => {
        if (request.type !== 'readChunk' || request.reader === id) return true
        // A leader asks again if the disk is slow. With a new draft each time, none would get complete.
        const begun = drafts.get(request.reader)?.request
        if (begun?.index === request.index && begun.offset === request.offset) return false
        drafts.set(request.reader, { request, bytes: new Uint8Array(size), length: 0 })
        return true
      }
      const collect = (chunk: ChunkRead): ChunkRead | undefined => {
        const draft = drafts.get(chunk.reader)
        // A later request of this reader has replaced the one that this chunk answers.
        if (draft === undefined || !isNext(draft, chunk)) return undefined
        const { request, bytes } = draft
        drafts.delete(chunk.reader)
        if (chunk.bytes === undefined) return { ...chunk, offset: request.offset }
        const fitting = chunk.bytes.subarray(0, size - draft.length)
        bytes.set(fitting, draft.length)
        const length = draft.length + fitting.length
        if (length < size && !chunk.isLast) {
          drafts.set(chunk.reader, { request, bytes, length })
          continued$.next({ ...request, offset: request.offset + length })
          return undefined
        }
        const whole = { ...chunk, offset: request.offset, bytes: bytes.subarray(0, length) }
        const isCut = fitting.length < chunk.bytes.length
        return isCut ? { ...whole, isLast: false, checksum: undefined } : whole
      }
      // A storage gets no request while it emits.
      return merge(
        continued$.pipe(observeOn(turnScheduler)),
        requests.pipe(filter(begin), tap({ complete: () => continued$.complete() })),
      ).pipe(
        storage,
        map((event) =>
          event.type === 'chunkRead' && event.reader !== id ? collect(event) : event,
        ),
        filter((event) => event !== undefined),
      )
    })
}

const isNext = ({ request, length }: Draft, { index, offset }: ChunkRead): boolean =>
  index === request.index && offset === request.offset + length
