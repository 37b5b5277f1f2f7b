import type { SchedulerLike } from 'rxjs'
import { latency } from '../../../adapters/transport/memory.ts'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'
import { timeOf } from '../../../lib/support/time.ts'
import type { Machine } from '../../../lib/types/machine.ts'
import type { ClusterOptions, SizedOptions } from '../clusterOptions.ts'
import { testSchedulerClock } from './testSchedulerClock.ts'

const LETTERS = 'abcdefghijklmnopqrstuvwxyz'

/** Fills in ids, a machine, and in virtual time the timing of {@link timing}. */
export function clusterDefaults<S, C, R, Q, A>(
  size: number,
  options: Partial<SizedOptions<S, C, R, Q, A>>,
): ClusterOptions<S, C, R, Q, A> {
  if (!(Number.isInteger(size) && size >= 1 && size <= LETTERS.length)) {
    throw new ConfigError('size', size, `a whole number from 1 to ${LETTERS.length}`)
  }
  const ids = [...LETTERS.slice(0, size)]
  const scheduler = options.scheduler ?? testSchedulerClock()
  const isDrawn = scheduler && timeOf(scheduler) === 'virtual'
  const drawn = isDrawn ? timing(ids, scheduler, options.seed) : {}
  return { machine: echo as unknown as Machine<S, C, R, Q, A>, ...drawn, ...options, ids }
}

/**
 * Timing that makes elections predictable: messages take 1 ms, heartbeats come every 3 ms, and servers
 * campaign after 6, 8, 10 ms and so on. With a seed, the timeouts are random.
 */
const timing = (ids: readonly NodeId[], scheduler: SchedulerLike, seed: number | undefined) => ({
  electionTimeout: [6, 6 + 2 * ids.length] as const,
  heartbeat: 3,
  link: () => latency(1, scheduler),
  ...(seed === undefined && { random: (id: NodeId) => () => shareOf(id, ids) }),
})

/** Where the election timeout of a server lies between its bounds. One that joins waits 1 ms longer than all others. */
const shareOf = (id: NodeId, ids: readonly NodeId[]): number =>
  (ids.includes(id) ? ids.indexOf(id) : ids.length - 0.5) / ids.length

/** Has no state: the result of a command is the command itself. */
const echo: Machine<undefined, unknown, unknown> = {
  initial: undefined,
  apply: (_, command) => [undefined, command],
}
