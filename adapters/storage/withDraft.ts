import { filter, Observable } from 'rxjs'
import { Draft, DRAFT_READER } from '../../lib/contracts/draft.ts'
import type { DiskEvent, DiskRequest } from '../../lib/protocol/storage.ts'
import type { Storage } from '../../lib/types/adapterTypes.ts'

/** Lets one subscriber read a snapshot while it writes it. Copies nothing until `keepDraft` is called. */
export function withDraft(inner: Storage, readBytes: number) {
  let draft: Draft | undefined
  const drafting: Storage = (request$) =>
    new Observable<DiskEvent>((subscriber) => {
      const isForInner = (request: DiskRequest): boolean => {
        if (draft === undefined) return true
        if (request.type === 'writeChunk') draft.add(request)
        if (request.type !== 'readChunk' || request.reader !== DRAFT_READER) return true
        // An operator may rely on a disk never answering at once.
        void Promise.resolve(draft.read(request)).then((chunk) => subscriber.next(chunk))
        return false
      }
      return request$.pipe(filter(isForInner), inner).subscribe(subscriber)
    })
  return { drafting, keepDraft: (): Draft => (draft ??= new Draft(readBytes)) }
}
