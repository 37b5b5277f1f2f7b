// A running machine opens files late. While the process has no free descriptor it waits, as the log does.
import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { isOutOfDescriptors } from '../../descriptors.ts'
import { messageOf } from './errors.ts'

const FIRST_DELAY_MS = 20
const MAX_DELAY_MS = 1000

/** No step of the machine opens more files than this. */
const ENOUGH_DESCRIPTORS = 16

/** Descriptors can become free between a failure and their count, so one such failure proves nothing. */
const MAX_FAILURES_WITH_ENOUGH = 4

/** SQLite does not say why it cannot open a file, and opens it for reading if only its second try succeeds. */
const CANNOT_OPEN = /unable to open (database|connection)|readonly database|cannot start a thread/i

/** Whether a lack of descriptors can explain the error. */
export const mayLackDescriptors = (error: unknown): boolean =>
  isOutOfDescriptors(error ?? {}) || CANNOT_OPEN.test(messageOf(error))

function hasEnough(): boolean {
  const opened: number[] = []
  try {
    while (opened.length < ENOUGH_DESCRIPTORS) opened.push(openSync(devNull, 'r'))
    return true
  } catch (error) {
    return !isOutOfDescriptors(error)
  } finally {
    for (const descriptor of opened) closeSync(descriptor)
  }
}

/** Runs `work`, and repeats it for as long as it fails for a lack of descriptors. */
export async function withDescriptors<T>(
  work: () => T | PromiseLike<T>,
  signal?: AbortSignal,
): Promise<T> {
  let failures = 0
  for (let delay = FIRST_DELAY_MS; ; delay = Math.min(2 * delay, MAX_DELAY_MS)) {
    try {
      return await work()
    } catch (error) {
      if (!mayLackDescriptors(error)) throw error
      failures = hasEnough() ? failures + 1 : 0
      if (failures === MAX_FAILURES_WITH_ENOUGH) throw error
    }
    await sleep(delay, undefined, { signal })
  }
}

/** Like `withDescriptors`, but without a promise if `work` succeeds. Later tries call `again`. */
export function nowOrWithDescriptors<T>(work: () => T | Promise<T>, again = work): T | Promise<T> {
  try {
    return work()
  } catch (error) {
    if (!mayLackDescriptors(error)) throw error
    return withDescriptors(again)
  }
}
