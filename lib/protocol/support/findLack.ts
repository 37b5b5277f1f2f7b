import type { CommandList } from '../types.ts'

/** Names the command or the part that a machine with this list lacks at `version`. */
export function findLack(list: CommandList, command: unknown, version: number): string | undefined {
  const [name, inner] = Array.isArray(command) ? (command as unknown[]) : []
  const part = list.parts?.find(([known, { since = 0 }]) => known === name && since <= version)
  if (part !== undefined) return findLack(part[1], inner, version)
  const type = (command as { readonly type?: unknown } | null | undefined)?.type
  // A plain `apply` may take any command.
  if (list.types?.some(([known, since]) => known === type && since <= version) ?? true) return
  return typeof name === 'string' ? `part "${name}"` : `command "${String(type)}"`
}
