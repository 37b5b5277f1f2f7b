import type { CommandList, MachineTraits } from '../protocol/types.ts'
import { rulesOf, type CommandRules } from './commandRules.ts'

/** What a server tells its peers about the rules of its machine. */
export function commandTraits(machine: object): Pick<MachineTraits, 'commands' | 'source'> {
  const rules = rulesOf(machine)
  return rules ? { commands: toList(rules), source: sourceOf(rules) } : {}
}

function sourceOf({ types, parts }: CommandRules): number {
  const own = [...(types?.values() ?? [])].map(({ source = 0 }) => source)
  return [...own, ...[...(parts?.values() ?? [])].map(sourceOf)].reduce((a, b) => (a + b) >>> 0, 0)
}

const toList = ({ types, parts, since, hasOnlyParts }: CommandRules): CommandList => ({
  types: hasOnlyParts ? [] : types && [...types.values()].map((rule) => [rule.type, rule.since]),
  parts: parts && [...parts].map(([name, part]) => [name as string, toList(part)]),
  since,
})
