import {
  andThen,
  mapRules,
  rulesOf,
  type CommandRule,
  type CommandRules,
  type Ruled,
} from '../../lib/support/commandRules.ts'
import type { AnyOptions } from './types.ts'

/** Joins the rules of the parts, with the versions and the commands of the whole machine. */
export function combineRules(
  parts: Readonly<Record<string, object>>,
  { main, since = {}, upgrades }: AnyOptions,
): Ruled {
  const isFree = (name: string) => !since[name] && rulesOf(parts[name]!) === undefined
  if (Object.keys(parts).every(isFree)) return {}
  const rulesFor = (name: string): CommandRules => {
    const inWhole = (own: number): number => upgrades?.[name]?.[own - 1] ?? own
    const change = ({ type, since, grows, source, validate }: CommandRule): CommandRule => ({
      type,
      grows,
      source,
      since: inWhole(since),
      validate: name === main ? validate : validate && named(name, validate),
    })
    return mapRules(rulesOf(parts[name]!) ?? {}, change, inWhole)
  }
  const others = Object.keys(parts).filter((name) => name !== main)
  const own: CommandRules = main === undefined ? { hasOnlyParts: true } : rulesFor(main)
  const partOf = (name: string) => [name, { ...rulesFor(name), since: since[name] }] as const
  const all = [...(own.parts ?? []), ...others.map(partOf)]
  return { commandRules: { types: own.types, hasOnlyParts: own.hasOnlyParts, parts: new Map(all) } }
}

type Validate = NonNullable<CommandRule['validate']>

const named =
  (name: string, validate: Validate): Validate =>
  (command) =>
    andThen(validate((command as readonly unknown[])[1]), (valid) => [name, valid])
