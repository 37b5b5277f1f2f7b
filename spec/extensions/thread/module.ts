// The module that threads.spec.ts starts. It reports through shared memory, because its application may be blocked.
import { resourceLimits, workerData } from 'node:worker_threads'
import { noop } from 'rxjs'
import { coordinate } from 'rxraft/coordination'
import type { ReplicaOptions } from 'rxraft/replica'
import { exposeReplica } from 'rxraft/thread'
import { machine } from './machine.ts'

export interface Data {
  readonly options: Omit<ReplicaOptions<never, never, never>, 'machine' | 'beforeStart' | 'codec'>
  /** Counts how often the node has become leader, has paused, and has applied a command. Then come the limit of its heap, and whether `lock` is held. */
  readonly counts: Int32Array
  readonly lock: string | undefined
}

const { options, counts, lock } = workerData as Data
const count = (at: number): void => void (Atomics.add(counts, at, 1), Atomics.notify(counts, at))
counts[3] = resourceLimits.maxOldGenerationSizeMb!

const node = await exposeReplica({
  ...options,
  machine,
  log: ({ code }) => code === 'application-blocked' && count(1),
})
node.role$.subscribe({ next: ({ role }) => role === 'leader' && count(0), error: noop })
if (lock !== undefined)
  coordinate(node)
    .lock(lock)
    .holder$.subscribe({ next: (holder) => Atomics.store(counts, 4, holder ? 1 : 0), error: noop })

const hoard: unknown[] = []
const ORDERS: Record<string, () => unknown> = {
  throw: () => {
    throw new TypeError('a bug of the module')
  },
  exit: () => process.exit(3),
  hoard: () => {
    for (;;) hoard.push(Array.from({ length: 100_000 }, Math.random))
  },
  flood: async () => {
    for (let i = 0; i < 100; i++) await node.apply({ type: 'echo', bytes: 2 ** 20 })
  },
}
node.commits$.subscribe({
  next: ({ command }) => {
    count(2)
    if ('item' in command) setImmediate(() => ORDERS[String(command.item)]?.())
  },
  error: noop,
})
