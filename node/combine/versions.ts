import { ConfigError } from '../../lib/protocol/errors.ts'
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

/** Throws `ConfigError` unless the options give each version of the part its place. */
export function timelineOf(parts: Parts, name: string, options: AnyOptions): Timeline {
  const since = sinceOf(name, options)
  const { version = 0 } = parts[name]!
  const upgrades = options.upgrades?.[name] ?? []
  const isInOrder = (at: number, i: number) =>
    Number.isSafeInteger(at) && at >= Math.max(1, upgrades[i - 1] ?? since)
  if (upgrades.length !== version || !upgrades.every(isInOrder)) {
    throw new ConfigError(
      `upgrades.${name}`,
      options.upgrades?.[name],
      `a list of length ${version}: for each version of the part, the version of the whole machine that brings it, in order and from ${Math.max(1, since)} on`,
    )
  }
  return { since, upgrades }
}
