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

const versionOf = (parts: Parts, name: string): number => parts[name]?.version ?? 0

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

/** The numbers that the options give a part, up to the first wrong one. */
function validUpgrades(parts: Parts, name: string, options: AnyOptions): number[] {
  const valid: number[] = []
  while (valid.length < versionOf(parts, name)) {
    const at = options.upgrades?.[name]?.[valid.length] ?? NaN
    if (!Number.isSafeInteger(at) || at < Math.max(1, valid.at(-1) ?? sinceOf(name, options))) break
    valid.push(at)
  }
  return valid
}

/** Gives each version without a number the next one that no other change has. */
function likelyUpgrades(parts: Parts, options: AnyOptions): Record<string, number[]> {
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

/** A part that has run without `upgrades` has used the first numbers. With others, its upgrades would run again. */
function adviceFor(parts: Parts, options: AnyOptions): string {
  const likely = lineOf({ upgrades: likelyUpgrades(parts, options) })
  const cases = Object.keys(parts)
    .filter((it) => versionOf(parts, it) > 0 && !options.upgrades?.[it] && !options.since?.[it])
    .map((name) => ({ name, line: lineOf(optionsWithFirst(parts, name, options)) }))
  if (cases.every(({ line }) => line === likely)) return `In combine(), write ${likely}`
  const conditions = cases.map(
    ({ name, line }) => `If "${name}" already has a version in your cluster, write ${line}. `,
  )
  return `${conditions.join('')}Otherwise write ${likely}. The wrong line can run an upgrade twice`
}

type Numbers = Pick<AnyOptions, 'since' | 'upgrades'>

/** The options that have to change if the versions of this part came before all other changes. */
function optionsWithFirst(parts: Parts, name: string, { since = {} }: AnyOptions): Numbers {
  const length = versionOf(parts, name)
  const added = Object.entries(since).flatMap(([part, at]) => (at ? [[part, at] as const] : []))
  const shift = Math.max(0, ...added.map(([, at]) => length + 1 - at))
  const later = Object.fromEntries(added.map(([part, at]) => [part, at + shift]))
  const first = { [name]: Array.from({ length }, (_, i) => i + 1) }
  const upgrades = likelyUpgrades(parts, { since: later, upgrades: first })
  return shift > 0 ? { since: later, upgrades } : { upgrades }
}

const lineOf = (options: Numbers): string => `\`${fieldsOf(options)}\``

const fieldsOf = (record: object): string =>
  Object.entries(record)
    .map(
      ([key, value]) => `${/^[a-z_]\w*$/i.test(key) ? key : JSON.stringify(key)}: ${codeOf(value)}`,
    )
    .join(', ')

function codeOf(value: unknown): string {
  if (Array.isArray(value)) return `[${value.join(', ')}]`
  return typeof value === 'number' ? String(value) : `{ ${fieldsOf(value as object)} }`
}
