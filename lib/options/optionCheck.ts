import { ConfigError } from '../protocol/errors.ts'

/** The names of the options of each call, with spaces between them. */
export type OptionNames = Readonly<Record<string, string>>

/** Throws `ConfigError` for an option that the call lacks, and names the right one. */
export type OptionCheck<Call> = (call: Call, options: object | undefined) => void

/** An option of calls that create something. */
export interface StrictOption {
  /** Has an effect only on a node. This call makes all its checks with or without it. */
  readonly strict?: boolean
}

/**
 * Creates the check that each call makes of its options.
 *
 * ```ts
 * const checkNames = optionCheck({ bucket: 'region prefix' })
 * checkNames('bucket', { Region: 'eu' }) // throws ConfigError: … write region
 * ```
 *
 * @param synonyms The right names for each name that users know from elsewhere.
 * @param hints For each call, the advice if no option comes close.
 */
export function optionCheck<Names extends OptionNames>(
  names: Names,
  synonyms: OptionNames = {},
  hints: OptionNames = {},
): OptionCheck<keyof Names & string> {
  const known = new Map(Object.entries(names).map(([call, list]) => [call, list.split(/\s+/)]))
  return (call, options) => {
    if (typeof options !== 'object' || options === null) return
    const own = known.get(call)!
    for (const option in options) {
      if (own.includes(option)) continue
      if (!Object.hasOwn(options, option) || Reflect.get(options, option) === undefined) continue
      const meant = [
        option,
        ...(Object.hasOwn(synonyms, option) ? synonyms[option]!.split(' ') : []),
      ]
      const left = own[0] ? `remove it, or write one of ${own.join(', ')}` : 'remove it'
      const advice = adviceFor(meant, own, known) ?? [hints[call], left].filter(Boolean).join('; ')
      throw new ConfigError(`an option of ${call}`, option, `a known one: ${advice}`)
    }
  }
}

function adviceFor(
  meant: readonly string[],
  own: readonly string[],
  known: ReadonlyMap<string, readonly string[]>,
): string | undefined {
  const wanted = meant.map(letters)
  const isMeant = (name: string): boolean => wanted.includes(letters(name))
  const spelling =
    own.filter(isMeant).join(' and ') || own.find((name) => isTypo(wanted[0]!, letters(name)))
  if (spelling !== undefined) return `write ${spelling}`
  const [call, names] = [...known].find(([, names]) => names.some(isMeant)) ?? []
  return names && `give ${names.find(isMeant)!} to ${call!}`
}

const letters = (name: string): string => name.toLowerCase().replace(/[$_-]/g, '')

/** Whether two names differ in one place, by two letters at most. */
function isTypo(a: string, b: string): boolean {
  const shorter = Math.min(a.length, b.length)
  let start = 0
  while (start < shorter && a[start] === b[start]) start++
  let end = 0
  while (start + end < shorter && a.at(-1 - end) === b.at(-1 - end)) end++
  return start + end >= Math.max(3, a.length - 2, b.length - 2)
}
