import { filter, Observable } from 'rxjs'
import type { Storage } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import type { DiskEvent } from '../../../lib/protocol/storage.ts'

/** A storage in memory that is full once `full$` emits. As in a file, saves then wait, and snapshots are refused. */
export const fillableMemory =
  (full$: Observable<void>): Storage =>
  (request$) =>
    new Observable<DiskEvent>((subscriber) => {
      let isFull = false
      subscriber.add(
        full$.subscribe(() => {
          isFull = true
          subscriber.next({ type: 'space', isShort: true })
        }),
      )
      const fitting$ = request$.pipe(
        filter((request) => {
          if (!isFull) return true
          if (request.type === 'writeChunk')
            subscriber.next({ type: 'chunkRefused', index: request.mark.index })
          return request.type === 'readChunk'
        }),
      )
      return fitting$.pipe(memory()).subscribe(subscriber)
    })
