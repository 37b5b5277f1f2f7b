import type { CommandList } from '../protocol/types.ts'
import { rulesOf, type CommandRules } from './commandRules.ts'

/** What a server tells its peers about the rules of its machine. */
export function commandListOf(machine: object): CommandList | undefined {
  const rules = rulesOf(machine)
  return rules && toList(rules)
}

const toList = ({ types, parts, since, hasOnlyParts }: CommandRules): CommandList => ({
  types: hasOnlyParts ? [] : types && [...types.values()].map((rule) => [rule.type, rule.since]),
  parts: parts && [...parts].map(([name, part]) => [name as string, toList(part)]),
  since,
})
