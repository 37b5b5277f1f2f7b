import { ConfigError } from '../../lib/protocol/errors.ts'
import type { AnyOptions, Parts } from './types.ts'

// Which version of the whole machine each change of a part has.

export function sinceOf(name: string, options: AnyOptions): number {
  const since = options.since?.[name] ?? 0
  if (!Number.isSafeInteger(since) || since < 0 || (since > 0 && name === options.main)) {
    throw new ConfigError(
      `since.${name}`,
      since,
      'a whole number from 0 on, and 0 for the main part',
    )
  }
  return since
}

export const versionOf = (parts: Parts, name: string): number => parts[name]?.version ?? 0

/** The numbers that the options give a part, up to the first wrong one. */
export function validUpgrades(parts: Parts, name: string, options: AnyOptions): number[] {
  const valid: number[] = []
  while (valid.length < versionOf(parts, name)) {
    const at = options.upgrades?.[name]?.[valid.length] ?? NaN
    if (!Number.isSafeInteger(at) || at < Math.max(1, valid.at(-1) ?? sinceOf(name, options))) break
    valid.push(at)
  }
  return valid
}

/** Gives each version without a number the next one that no other change has. */
export function likelyUpgrades(parts: Parts, options: AnyOptions): Record<string, number[]> {
  const lists = Object.keys(parts).map((it) => [it, validUpgrades(parts, it, options)] as const)
  const taken = new Set(lists.flatMap(([name, list]) => [sinceOf(name, options), ...list]))
  for (const [name, list] of lists) {
    const version = versionOf(parts, name)
    if (!Number.isSafeInteger(version) || version < 0 || version > list.length + MAX_NEW_VERSIONS)
      throw new ConfigError(`parts.${name}.version`, version, 'a whole number that counts from 0')
    let at = list.length > 0 ? Math.max(...taken) : sinceOf(name, options)
    while (list.length < version) if (!taken.has(++at)) list.push(at)
    for (const number of list) taken.add(number)
  }
  return Object.fromEntries(lists.filter(([, list]) => list.length > 0))
}

/** A date as a version would fill the memory with its list. */
const MAX_NEW_VERSIONS = 10_000
