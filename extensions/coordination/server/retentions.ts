import type { Command } from '../protocol.ts'
import { BOUNDS, DEFAULT_KEEP, FIRINGS_KEEP, retentionOf, type Bounds } from '../retention.ts'

/** A program may make a queue or a process for each job. Beyond this many of either, the watch begins anew. */
const MAX_REMEMBERED = 1_000

/** A retention, and the sessions whose workers have set it since it came into force. */
interface Setting {
  readonly bounds: Bounds
  readonly sessions: Set<string>
}

const ALL_BOUNDS = ['keep', ...BOUNDS] as const

const isSame = (a: Bounds, b: Bounds): boolean => ALL_BOUNDS.every((it) => a[it] === b[it])

const isDefault = (queue: string, bounds: Bounds): boolean =>
  isSame(
    bounds,
    queue.endsWith(':firings')
      ? { keep: FIRINGS_KEEP }
      : { keep: DEFAULT_KEEP, ...retentionOf({}) },
  )

const describe = (bounds: Bounds): string =>
  `{ ${ALL_BOUNDS.flatMap((it) => (bounds[it] === undefined ? [] : `${it}: ${bounds[it]}`)).join(', ')} }`

/**
 * Each command of a worker sets the retention of its queue. This finds the changes that look unintended, from the
 * commits alone, because the rules fix the machine's results.
 */
export class RetentionWatch {
  readonly #queues = new Map<string, { readonly present: Setting; readonly before?: Setting }>()
  readonly #warned = new Set<string>()

  constructor(private readonly warn: (message: string) => void) {}

  onCommand(command: Command, isReplay: boolean): void {
    if (command.type === 'deleteQueue') this.#queues.delete(command.name)
    // A worker of version 0.2 sets no retention.
    if (command.type !== 'work' || command.retention === undefined) return
    const { name, keep, retention, session } = command
    // A spread would give each of these a shape of its own in V8.
    const bounds = Object.assign({}, retention, { keep })
    const { present, before } = this.#queues.get(name) ?? {}
    if (present !== undefined && isSame(present.bounds, bounds)) {
      if (present.sessions.size >= MAX_REMEMBERED) present.sessions.clear()
      return void present.sessions.add(session.id)
    }
    if (this.#queues.size >= MAX_REMEMBERED) this.onGap()
    const next = { bounds, sessions: new Set([session.id]) }
    this.#queues.set(name, { present: next, ...(present && { before: present }) })
    if (present === undefined || isReplay || this.#warned.has(name)) return
    // A worker that returns has run beside the other one. A restart with other options has a new session.
    const problem =
      before?.sessions.has(session.id) && isSame(before.bounds, bounds)
        ? `the workers of the queue ${JSON.stringify(name)} disagree on its retention: ${describe(present.bounds)} and ${describe(bounds)}`
        : isDefault(name, bounds) &&
          `the worker ${session.label} has reset the retention of the queue ${JSON.stringify(name)} from ${describe(present.bounds)} to the default, ${describe(bounds)}`
    if (!problem || this.#warned.size >= MAX_REMEMBERED) return
    this.#warned.add(name)
    this.warn(
      `${problem}. Each worker deletes the finished jobs of all by its own options: give every worker of the queue the same ones`,
    )
  }

  /** A snapshot has hidden some commands. */
  onGap(): void {
    this.#queues.clear()
  }
}
