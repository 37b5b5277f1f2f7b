import { NEVER } from 'rxjs'
import type { AbortOptions } from './calls.ts'
import type { Link } from './link.ts'

/** Calls a function of the application. A stop of the node waits for it, until the caller aborts. */
export async function holdingStop<T>(
  link: Link,
  title: string,
  call: () => Promise<T>,
  options?: AbortOptions,
): Promise<T> {
  const stopTask = link.onStop(() => NEVER, title)
  const giveUp = (): void => stopTask.unsubscribe()
  options?.signal?.addEventListener('abort', giveUp)
  try {
    return await call()
  } finally {
    options?.signal?.removeEventListener('abort', giveUp)
    giveUp()
  }
}
