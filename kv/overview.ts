import { firstValueFrom } from 'rxjs'
import type { Facts } from '../extensions/admin/overview/report.ts'
import type { Command, StoreNode } from './store/types.ts'

/** The keys that the dashboard shows beside a command. */
export function keysIn(applied: unknown): string[] | undefined {
  const command = applied as Command
  switch (command[0]) {
    case 'once':
      return [command[3][1]]
    case 'put':
    case 'delete':
      return [command[1]]
    case 'coordination':
      return 'name' in command[1] ? [String(command[1].name)] : []
    case 'time':
      return undefined
  }
}

/** Only the leader counts: the page shows one number. */
export async function countKeys(node: StoreNode): Promise<Partial<Facts>> {
  if ((await firstValueFrom(node.role$)).role !== 'leader') return {}
  const result$ = node.query({ type: 'count' }, { consistency: 'stale', timeout: 500 })
  return { keys: (await firstValueFrom(result$)).count! }
}
