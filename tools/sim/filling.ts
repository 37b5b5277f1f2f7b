import { Observable } from 'rxjs'
import type { DiskEvent, Storage } from 'rxraft'

/** A storage that reports a full disk when told, and answers nothing until it has space again. */
export function filling(storage: Storage, isFull$: Observable<boolean>): Storage {
  const filled: Storage = (request$) =>
    new Observable((subscriber) => {
      let held: DiskEvent[] | undefined
      subscriber.add(
        isFull$.subscribe((isShort) => {
          const waiting = held ?? []
          held = isShort ? waiting : undefined
          subscriber.next({ type: 'space', isShort })
          if (!isShort) for (const event of waiting) subscriber.next(event)
        }),
      )
      return storage(request$).subscribe({
        next: (event) => (held ? held.push(event) : subscriber.next(event)),
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      })
    })
  return Object.assign(filled, storage)
}
