interface Options {
  /** Milliseconds until it gives up. Default: 15,000. */
  readonly within?: number
  /** Describes the current state for the error. */
  readonly instead?: () => unknown
}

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
  const deadline = performance.now() + within
  for (;;) {
    const found = await ask()
    if (found !== undefined && found !== false) return found
    if (performance.now() > deadline) {
      const found = instead === undefined ? '' : `, but ${JSON.stringify(instead())}`
      throw new Error(`waited ${within} ms for ${what}${found}`)
    }
    await new Promise((resolve) => setTimeout(resolve, 5))
  }
}
