import { lackOf, type Resource } from '../../lib/protocol/errors/lackOf.ts'
import type { Notice } from '../../lib/protocol/storage.ts'
import { untilAvailable } from './untilAvailable.ts'

const PAUSE_MS: Record<Resource, number> = { space: 1_000, descriptors: 100 }

/** Repeats the operations that lack one resource, until it is there. */
export class Shortage {
  #waiting = 0

  constructor(
    private readonly resource: Resource,
    /** Called when the first operation has to wait, and when none waits any more. */
    private readonly notify: (isShort: boolean) => void,
    /** No operation waits after it. */
    private readonly signal?: AbortSignal,
  ) {}

  /** Resolves with the result of `attempt`. Rejects with the system's error if the signal comes first. */
  async wait<T>(attempt: () => Promise<T>): Promise<T> {
    const { resource, signal } = this
    let isShort = false
    const pauseAfter = (error: unknown): number | undefined => {
      if (lackOf(error) !== resource) return undefined
      if (!isShort && ++this.#waiting === 1) this.notify(true)
      isShort = true
      return PAUSE_MS[resource]
    }
    const outcome = await untilAvailable(attempt, { pauseAfter, signal }).catch(
      (error: unknown) => {
        if (isShort) this.#waiting--
        throw error
      },
    )
    if (isShort && --this.#waiting === 0) this.notify(false)
    return outcome
  }
}

/** One more MiB is for the small files, and for the file system itself. */
const roomFor = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20) + 1} MiB are free`

export const spaceNotice = (directory: string, isShort: boolean, needed?: number): Notice => ({
  type: 'notice',
  source: 'storage',
  code: isShort ? 'no-space' : 'space-again',
  message: isShort
    ? `the disk of ${directory} is full: new entries wait until ${needed === undefined ? 'there is space' : roomFor(needed)}`
    : `the disk of ${directory} has space again`,
})

/** A replica's record takes one block, far less than new entries need. */
export const recordNotice = (directory: string, isShort: boolean): Notice => ({
  ...spaceNotice(directory, isShort),
  ...(isShort && {
    message: `the disk of ${directory} is full: this replica waits until 1 MiB is free`,
  }),
})

export const descriptorNotice = (directory: string, isShort: boolean): Notice => ({
  type: 'notice',
  source: 'storage',
  code: isShort ? 'no-descriptor' : 'descriptor-again',
  message: isShort
    ? `the log in ${directory} waits for a free file descriptor: raise the limit of the process (ulimit -n) or of the machine`
    : `the log in ${directory} continues: file descriptors are free again`,
})
