import { firstValueFrom, race, Subject, timer } from 'rxjs'
import type { OtherThread } from '../../../node/memory/gauge.ts'

/** A blocked application cannot collect its garbage, which then counts. */
const COLLECTION_MS = 1_000

/** The application has a heap of its own, but fills the same container. */
export class ApplicationMemory implements OtherThread {
  readonly #wanted$ = new Subject<null>()
  readonly collectionWanted$ = this.#wanted$.asObservable()
  readonly #collected$ = new Subject<void>()
  bytes = 0

  report(bytes: number, isCollected: boolean): void {
    this.bytes = bytes
    if (isCollected) this.#collected$.next()
  }

  collect(): Promise<unknown> {
    this.#wanted$.next(null)
    return firstValueFrom(race(this.#collected$, timer(COLLECTION_MS)))
  }
}
