interface Options {
  /** Milliseconds until it gives up. Default: 15,000. */
  readonly within?: number
  /** Describes the current state for the error. */
  readonly instead?: () => unknown
}

const LONGEST_PAUSE_MS = 50

/**
 * Asks again and again until the answer is neither `undefined` nor `false`, and resolves with it.
 *
 * ```ts
 * const leader = await eventually(() => servers.find(leads), 'a leader')
 * ```
 */
export async function eventually<T>(
  ask: () => Promise<T | undefined | false> | T | undefined | false,
  what = String(ask),
  { within = 15_000, instead }: Options = {},
): Promise<T> {
  const begun = performance.now()
  for (;;) {
    const found = await ask()
    if (found !== undefined && found !== false) return found
    const waited = performance.now() - begun
    if (waited > within) {
      const found = instead === undefined ? '' : `, but ${JSON.stringify(instead())}`
      throw new Error(`waited ${within} ms for ${what}${found}`)
    }
    // Asking can cost a request or a process, which must not take the processor from what it waits for.
    const pause = Math.min(Math.max(5, waited / 10), LONGEST_PAUSE_MS)
    await new Promise((resolve) => setTimeout(resolve, pause))
  }
}
