import {
  andThen,
  mapRules,
  rulesOf,
  type CommandRule,
  type CommandRules,
  type Ruled,
} from '../support/commandRules.ts'
import type { AnyOptions } from './types.ts'

/** Joins the rules of the parts, with the versions and the commands of the whole machine. */
export function combineRules(
  parts: Readonly<Record<string, object>>,
  { main, upgrades }: AnyOptions,
): Ruled {
  if (Object.values(parts).every((part) => rulesOf(part) === undefined)) return {}
  const rulesFor = (name: string): CommandRules =>
    mapRules(rulesOf(parts[name]!) ?? {}, ({ type, since, validate }) => ({
      type,
      since: upgrades?.[name]?.[since - 1] ?? since,
      validate: name === main ? validate : validate && named(name, validate),
    }))
  const others = Object.keys(parts).filter((name) => name !== main)
  const own = main === undefined ? {} : rulesFor(main)
  const all = [...(own.parts ?? []), ...others.map((name) => [name, rulesFor(name)] as const)]
  return { commandRules: { types: own.types, parts: new Map(all) } }
}

type Validate = NonNullable<CommandRule['validate']>

const named =
  (name: string, validate: Validate): Validate =>
  (command) =>
    andThen(validate((command as readonly unknown[])[1]), (valid) => [name, valid])
