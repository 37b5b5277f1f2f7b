import type { VirtualSite } from './virtualSite.ts'

export const append = (number: number) => ({ type: 'append', number })

/** The numbers that the cluster has applied, in the order of its log. */
export function appended({ running, leader }: VirtualSite): number[] {
  return running
    .get(leader)!
    .node.history(1, 100_000)
    .flatMap(({ command }) => (command as { number?: number }).number ?? [])
}

/** Opens so many sessions at the leader that the earlier ones expire. */
export function evictSessions({ running, leader }: VirtualSite, count: number): void {
  const node = running.get(leader)?.node
  for (let i = 0; i < count; i++) node?.session().subscribe({ error: () => undefined })
}
