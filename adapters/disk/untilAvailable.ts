export interface Patience {
  /** Returns the ms until the next attempt, or `undefined` to give up. `took` is how long the failed one ran. */
  readonly pauseAfter: (error: unknown, failures: number, took: number) => number | undefined
  /** Ends the wait. */
  readonly signal?: AbortSignal | undefined
}

/** Repeats `attempt` until it succeeds. A wait that gives up or is ended rejects with the last error. */
export async function untilAvailable<T>(
  attempt: () => T | PromiseLike<T>,
  { pauseAfter, signal }: Patience,
): Promise<T> {
  for (let failures = 1; ; failures++) {
    const begun = performance.now()
    try {
      return await attempt()
    } catch (error) {
      const ms = signal?.aborted
        ? undefined
        : pauseAfter(error, failures, performance.now() - begun)
      if (ms === undefined || !(await pause(ms, signal))) throw error
    }
  }
}

/** Resolves with `false` if the signal comes first. */
const pause = (ms: number, signal: AbortSignal | undefined): Promise<boolean> =>
  new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', end)
      resolve(signal?.aborted !== true)
    }
    const timer = setTimeout(end, ms)
    if (signal?.aborted) end()
    else signal?.addEventListener('abort', end)
  })
