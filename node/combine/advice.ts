import { likelyUpgrades, versionOf } from './numbering.ts'
import type { AnyOptions, Parts } from './types.ts'

/** A part that has run without `upgrades` has used the first numbers. With others, its upgrades would run again. */
export function adviceFor(parts: Parts, options: AnyOptions): string {
  const likely = lineOf({ upgrades: likelyUpgrades(parts, options) })
  const cases = Object.keys(parts)
    .filter((it) => versionOf(parts, it) > 0 && !options.upgrades?.[it] && !options.since?.[it])
    .map((name) => ({ name, line: lineOf(optionsWithFirst(parts, name, options)) }))
  if (cases.every(({ line }) => line === likely)) return `In combine(), write ${likely}`
  const conditions = cases.map(
    ({ name, line }) => `If "${name}" already has a version in your cluster, write ${line}. `,
  )
  return `${conditions.join('')}Otherwise write ${likely}`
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

export const lineOf = (options: Numbers): string => `\`${fieldsOf(options)}\``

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
