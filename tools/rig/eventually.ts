import { eventually as poll } from '../../extensions/testing/laws/eventually.ts'

/** Waits for a condition, long enough for a busy machine. */
export const eventually: typeof poll = (ask, what, options) =>
  poll(ask, what, { within: 45_000, ...options })

/** Repeats `attempt` until it returns a value. An error counts as "not yet". */
export const waitFor = <T>(what: string, attempt: () => Promise<T | undefined>): Promise<T> =>
  eventually<T>(() => attempt().catch(() => undefined), what)
