import type { Growing, Growth } from '../../lib/support/growth.ts'
import type { Parts, States } from './types.ts'

/** Joins what the services among the parts say about their data. */
export function combineGrowth(parts: Parts, main: string | undefined): Growing {
  const growing = new Map<unknown, Growth>(
    Object.entries(parts).flatMap(([name, part]) => {
      const { growth } = part as Growing
      return growth === undefined ? [] : [[name, growth]]
    }),
  )
  if (growing.size === 0) return {}
  const stateOf = (states: States, name: string): unknown =>
    name in states ? states[name] : parts[name]!.initial
  const growth: Growth<States> = {
    addedBy(states, command) {
      const [name, inner] = Array.isArray(command) ? (command as unknown[]) : []
      const isNamed = typeof name === 'string' && name !== main && Object.hasOwn(parts, name)
      const [part, own] = isNamed ? [name, inner] : [main, command]
      return growing.get(part)?.addedBy(stateOf(states, part!), own) ?? 0
    },
    heldIn: (states) =>
      [...growing].reduce((sum, [name, it]) => sum + it.heldIn(stateOf(states, name as string)), 0),
  }
  return { growth }
}
