/** What a process does with a job, a key or a lock. */
export type UseEvent =
  | readonly [type: 'began' | 'succeeded' | 'failed', pid: number, ...resources: string[]]
  /** Noted before the death. */
  | readonly [type: 'died', pid: number]

/** Reads the events of all processes in their real order, and finds work that only a death would excuse. */
export class Overlaps {
  readonly violations: string[] = []
  readonly #dead = new Set<number>()
  readonly #latest = new Map<string, { readonly pid: number; readonly type: UseEvent[0] }>()

  record([type, pid, ...resources]: UseEvent): void {
    if (type === 'died') this.#dead.add(pid)
    for (const resource of resources) {
      const before = this.#latest.get(resource)
      this.#latest.set(resource, { pid, type })
      if (type !== 'began' || before === undefined || this.#dead.has(before.pid)) continue
      if (before.type === 'began')
        this.violations.push(`${resource} ran in ${before.pid} and ${pid} at once`)
      if (before.type === 'succeeded' && resource.startsWith('job')) {
        this.violations.push(`${resource} ran again, though ${before.pid} had done it and lived`)
      }
    }
  }
}
