import { ConfigError } from '../../lib/protocol/errors.ts'
import { adviceFor } from './advice.ts'
import { likelyUpgrades, sinceOf, validUpgrades, versionOf } from './numbering.ts'
import type { AnyOptions, Parts } from './types.ts'

/** When a part changes, in versions of the whole machine. */
export interface Timeline {
  /** The part gets commands from this version on. */
  readonly since: number
  /** At these versions the part goes to its own version 1, 2 and so on. */
  readonly upgrades: readonly number[]
}

/** Returns the part's own version while the whole machine has `version`. */
export const ownVersion = ({ upgrades }: Pick<Timeline, 'upgrades'>, version: number): number =>
  upgrades.findLastIndex((at) => at <= version) + 1

/**
 * If only one part has ever changed, its versions are those of the whole machine. Beside any other change, the order of the
 * deploys decides, which the code does not show.
 */
export function withUpgrades(parts: Parts, options: AnyOptions): AnyOptions {
  const names = Object.keys(parts)
  const [name, ...others] = names.filter((it) => versionOf(parts, it) > 0)
  if (name === undefined || others.length > 0 || options.upgrades?.[name]) return options
  if (names.some((it) => sinceOf(it, options) > 0)) return options
  return { ...options, upgrades: { ...options.upgrades, ...likelyUpgrades(parts, options) } }
}

/** Throws `ConfigError` unless the options give each version of the part its place. */
export function timelineOf(parts: Parts, name: string, options: AnyOptions): Timeline {
  const since = sinceOf(name, options)
  const given = options.upgrades?.[name]
  const upgrades = validUpgrades(parts, name, options)
  const { length } = upgrades
  if (length === versionOf(parts, name) && length === (given ?? []).length)
    return { since, upgrades }
  throw new ConfigError(
    `upgrades.${name}`,
    given,
    `a list with a number for each version of that part. ${adviceFor(parts, options)}`,
  )
}
