import { defer, filter, map, merge, Subject, tap } from 'rxjs'
import type { DiskEvent, DiskRequest, Loaded, WriteChunk } from '../../../lib/protocol/storage.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'

/**
 * Only its answer shows that an operator has changed the length of a chunk. By then, a snapshot of one chunk would have
 * replaced the good one. So until a chunk has passed, such a snapshot is first written as one that is unfinished.
 */
export const withTrialChunk =
  (storage: Storage, needsTrial: (loaded: Loaded) => boolean): Storage =>
  (requests) =>
    defer(() => {
      const repeated$ = new Subject<WriteChunk>()
      let isDue = false
      let held: WriteChunk | undefined
      const onRequest = (request: DiskRequest): DiskRequest => {
        if (!isDue || request.type !== 'writeChunk') return request
        held = request.offset === 0 && request.isLast ? request : undefined
        if (held === undefined) return request
        // An operator may encrypt the bytes in place.
        return { ...held, bytes: new Uint8Array(held.bytes), isLast: false, checksum: undefined }
      }
      const isForNode = (event: DiskEvent): boolean => {
        if (event.type === 'restored') isDue = needsTrial(event)
        if (!isDue || event.type !== 'chunkWritten') return true
        // This answers a chunk that a newer snapshot has replaced.
        if (held && (event.index !== held.mark.index || event.end !== held.bytes.length))
          return true
        const chunk = held
        isDue = false
        held = undefined
        if (chunk) repeated$.next(chunk)
        return chunk === undefined
      }
      const request$ = requests.pipe(map(onRequest), tap({ complete: () => repeated$.complete() }))
      return merge(repeated$, request$).pipe(storage, filter(isForNode))
    })
