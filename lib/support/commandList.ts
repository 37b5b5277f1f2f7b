import type { CommandList } from '../protocol/types.ts'
import { rulesOf, typeOf, type CommandRules } from './commandRules.ts'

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

/** Names the command or the part that a machine with this list lacks at `version`. */
export function findLack(list: CommandList, command: unknown, version: number): string | undefined {
  const [name, inner] = Array.isArray(command) ? (command as unknown[]) : []
  const part = list.parts?.find(([known, { since = 0 }]) => known === name && since <= version)
  if (part !== undefined) return findLack(part[1], inner, version)
  const type = typeOf(command)
  // A plain `apply` may take any command.
  if (list.types?.some(([known, since]) => known === type && since <= version) ?? true) return
  return typeof name === 'string' ? `part "${name}"` : `command "${String(type)}"`
}
