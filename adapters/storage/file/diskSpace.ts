import { firstValueFrom, merge, timer, type Observable } from 'rxjs'
import type { Notice } from '../../../lib/protocol/storage.ts'
import { isFull } from './filesystem.ts'

/** Delay before a full disk is tried again. */
const RETRY_DELAY_MS = 1_000

/** Repeats operations that a full disk refuses until there is space. */
export class DiskSpace {
  /** Number of operations that wait for space. */
  #waiting = 0
  #isClosed = false

  constructor(
    /** Emits when the storage closes: no operation waits after that. */
    private readonly close$: Observable<unknown>,
    /** Called when the first operation has to wait, and when none waits any more. */
    private readonly notify: (isShort: boolean) => void,
  ) {
    close$.subscribe(() => (this.#isClosed = true))
  }

  /** Resolves with the result of `attempt`. Rejects with the disk's error if the storage closes first. */
  async wait<T>(attempt: () => Promise<T>): Promise<T> {
    let isShort = false
    for (;;) {
      try {
        const result = await attempt()
        if (isShort && --this.#waiting === 0) this.notify(false)
        return result
      } catch (error) {
        if (!isFull(error) || this.#isClosed) throw error
        if (!isShort && ++this.#waiting === 1) this.notify(true)
        isShort = true
        await firstValueFrom(merge(timer(RETRY_DELAY_MS), this.close$))
      }
    }
  }
}

export const spaceNotice = (directory: string, isShort: boolean): Notice => ({
  type: 'notice',
  source: 'storage',
  code: isShort ? 'no-space' : 'space-again',
  message: isShort
    ? `the disk of ${directory} is full: new entries wait until there is space`
    : `the disk of ${directory} has space again`,
})
