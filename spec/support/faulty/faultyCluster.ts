import { concatMap, delayWhen, filter, map, pipe, timer } from 'rxjs'
import { memory } from '../../../adapters/storage/memory.ts'
import { duplicate, latency } from '../../../adapters/transport/memory.ts'
import type { DiskRequest } from '../../../lib/protocol/storage.ts'
import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import { seeded } from '../../../extensions/testing/index.ts'
import { VirtualCluster, type Options } from '../virtualCluster.ts'
import { Pausable } from './pausable.ts'

/** Time with faults, in ms, and time without them afterwards. */
export const FAULTY_MS = 600
export const QUIET_MS = 1000

interface Faults {
  readonly ids?: readonly NodeId[]
  readonly faultyMs?: Millis
  readonly crashEvery: Millis
  readonly pauseEvery?: Millis
  readonly reportsCrashes?: boolean
}

/**
 * A cluster with lost, duplicated and late messages, slow disks, partitions, crashes and pauses. A crash
 * loses pending saves. The same seed gives the same run.
 */
export function faultyCluster<S, C, R, Q = never, A = never>(
  seed: number,
  faults: Faults,
  options: Options<S, C, R, Q, A>,
) {
  const { ids = [...(seed % 2 === 0 ? 'abc' : 'abcde')], faultyMs = FAULTY_MS } = faults
  const { crashEvery, pauseEvery, reportsCrashes = true } = faults
  const random = seeded(seed)
  const below = (limit: number): number => Math.floor(random() * limit)
  const pick = (): NodeId => ids[below(ids.length)]!
  const link = (_: NodeId, to: NodeId) =>
    pipe(
      filter(() => clock.now() >= faultyMs || random() > 0.05),
      duplicate(0.05, random),
      // Messages that overtake each other are a fault too: a forwarded command can then end as `Unanswered`.
      latency(() => (clock.now() >= faultyMs ? 2 : 1 + below(4)), clock),
      pauseEvery === undefined ? pipe() : delayWhen(() => timer(0, clocks.get(to))),
    ) as ReturnType<typeof latency>
  const servers: VirtualCluster<S, C, R, Q, A> = new VirtualCluster({ link, reportsCrashes })
  const { clock } = servers
  const clocks = new Map(ids.map((id) => [id, new Pausable(clock)]))
  for (const [i, id] of ids.entries()) {
    const own = pauseEvery === undefined ? clock : clocks.get(id)!
    const slowDisk = concatMap((save: DiskRequest) => timer(below(3), clock).pipe(map(() => save)))
    servers.add(id, {
      members: ids,
      electionTimeout: [30, 60],
      heartbeat: 10,
      storage: pipe(slowDisk, memory()),
      random: seeded(Math.imul(seed, 0x9e3779b1) + i),
      ...{ scheduler: own, turnScheduler: own },
      ...options,
    })
  }
  const counts = { partition: 0, crash: 0, pause: 0 }

  /** Calls `act` at this interval, while there are faults. */
  function every(ms: Millis, act: (i: number) => void, from = 50): void {
    const next = (i: number): void => {
      if (from + i * ms >= faultyMs) return
      clock.at(from + i * ms, () => {
        act(i)
        next(i + 1)
      })
    }
    next(0)
  }

  function run(): void {
    ids.forEach(servers.start)
    every(60, (i) => {
      counts.partition++
      servers.partition(i % 3 === 2 ? undefined : [ids.filter(() => random() < 0.5)])
    })
    every(crashEvery, () => {
      counts.crash++
      servers.crash(pick())
    })
    every(25, () => servers.start(pick()))
    if (pauseEvery !== undefined) {
      // A new process is not paused.
      for (const [id, own] of clocks) servers.watch(id, () => [0]).subscribe(() => own.pause(0))
      const pause = (): void => {
        counts.pause++
        clocks.get(pick())!.pause(20 + below(200))
      }
      every(pauseEvery, pause, 60)
    }
    clock.at(faultyMs, () => {
      servers.partition(undefined)
      ids.forEach(servers.start)
    })
    servers.pass(faultyMs + QUIET_MS)
    servers.stop()
  }

  /** Returns the commands that each server has applied, in the order of the log. */
  const logs = () =>
    ids.map((id) =>
      servers
        .node(id)
        .history(1)
        .map(({ command }) => command),
    )

  return { servers, clock, counts, pick, every, run, logs }
}
