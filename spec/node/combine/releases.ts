import { runInNewContext } from 'node:vm'
import { combine, type ApplyContext } from 'rxraft'
import type { AnyOptions, Part } from '../../../node/combine/types.ts'

/** A sum in euros. Each version has a hundredth of the unit before it. */
export const till = (version = 0) => ({
  initial: 0,
  version,
  upgrade: (sum: number) => sum * 100,
  apply: (sum: number, euros: number, context: ApplyContext) =>
    [sum + euros * 100 ** (context.version ?? 0), null] as const,
  query: (sum: number) => sum,
})

/** A number stands for a till of that version. */
export function release(parts: Record<string, number | object>, options: AnyOptions = {}): Part {
  const entries = Object.entries(parts).map(
    ([name, it]) => [name, (typeof it === 'number' ? till(it) : it) as Part] as const,
  )
  return combine(Object.fromEntries(entries), options)
}

/** The options in the line that a message advises. */
export const pasted = (message = ''): AnyOptions =>
  runInNewContext(`({ ${/write `(.*)`/.exec(message)![1]} })`) as AnyOptions
