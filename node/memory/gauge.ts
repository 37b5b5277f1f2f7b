// Asks V8 what a server's memory holds.
import { serversOf } from '../../lib/protocol/members.ts'
import type { State } from '../../lib/protocol/state.ts'
import { chargedBytes, containerBytes, heapLimit } from '../../lib/support/memory.ts'
import { collectSoon } from './collect.ts'
import { collectorOfProcess } from './collector.ts'
import { gapCloser } from './gaps.ts'

/** Bytes of JavaScript's heap, and of the whole process with its buffers. */
export interface Sizes {
  readonly heap: number
  readonly container: number
}

/** Includes garbage. */
export interface Usage extends Sizes {
  /** New objects. Those that live join `heap` at the next collections, all at once. */
  readonly young: number
  readonly buffers: number
  /** The part of `container` that Node.js takes for itself, whatever the program holds. */
  readonly runtime: number
}

export interface Gauge {
  /** Where the process dies. */
  readonly limits: Sizes
  read(): Usage
  /** Resolves after a full collection of garbage. `lazy` waits up to 20 s for one that V8 begins by itself. */
  collect(when: 'eager' | 'lazy'): Promise<unknown>
  /** Compacts the heap if gaps, which `read` does not count as heap, could end the process. */
  closeGaps(): void
}

/** What Node.js needs beside heap and buffers: stacks, threads and the allocator. */
const NATIVE_BYTES = 48 * 2 ** 20

/** A share of each limit. */
export type Level = Readonly<Record<keyof Sizes, number>>

/** From here on, a server warns. */
export const HIGH: Level = { heap: 0.65, container: 0.7 }
/** V8 can end a busy process from 80 % of its heap on, so a server is full before that: see docs/internals/memory.md. */
export const FULL: Level = { heap: 0.75, container: 0.9 }

/** In a smaller heap, the young generation takes much of what is left above 80 %, and V8 collects without a pause. */
const ROOMY_HEAP = 1024 * 2 ** 20

/** Up to this share, the readers of an old state may keep rows alive that commands have replaced. */
export const heldLevel = (heap: number): number => (heap < ROOMY_HEAP ? HIGH.heap : 0.8)

/** V8 gives up about here. */
export const LAST = 0.97

/** An option of `raft()` for `sameHost`: all members share this container. */
export const SHARES_HOST: unique symbol = /* @__PURE__ */ Symbol.for('rxraft.sharesHost')

export const processesOf = (options: object, { members }: Pick<State, 'members'>): number =>
  SHARES_HOST in options ? Math.max(1, serversOf(members).length) : 1

/** The application, as the thread of its node sees it. */
export interface OtherThread {
  /** Its heap and buffers, with garbage. */
  readonly bytes: number
  collect(): Promise<unknown>
}

let other: OtherThread | undefined

/** From now on, each gauge of this thread counts the other one as part of the container. */
export const shareContainerWith = (thread: OtherThread): void => void (other = thread)

/** The container is for so many `processes` like this one. There is no gauge in a browser, in Bun and in Deno. */
export function gaugeOfProcess(processes = () => 1): Gauge | undefined {
  const { getBuiltinModule, versions } = (globalThis.process ?? {}) as Partial<NodeJS.Process>
  if (getBuiltinModule === undefined || versions?.['bun'] || versions?.['deno']) return undefined
  const v8 = getBuiltinModule('node:v8')
  const whole = Math.min(containerBytes(), getBuiltinModule('node:os').totalmem())
  const limits = {
    heap: heapLimit(),
    get container() {
      return whole / processes()
    },
  }
  const collector = collectorOfProcess(limits.heap)
  const withGaps = countingGaps(limits)
  let isNear = false
  return {
    limits,
    read() {
      let [heap, young, runtime] = [0, 0, NATIVE_BYTES]
      for (const space of v8.getHeapSpaceStatistics()) {
        if (space.space_name.startsWith('new_')) {
          young += space.space_used_size
          runtime += space.physical_space_size
        } else heap += space.space_used_size
      }
      const buffers = v8.getHeapStatistics().external_memory
      const estimate = heap + runtime + buffers + (other?.bytes ?? 0)
      isNear = estimate > limits.container / 2
      const container = isNear
        ? Math.min(withGaps(estimate, chargedBytes()), process.memoryUsage.rss())
        : estimate
      return { heap, young, buffers, runtime, container }
    },
    collect: (when) =>
      Promise.all([
        when === 'eager' ? collectSoon(collector) : collector.next(when),
        isNear && other?.collect(),
      ]),
    closeGaps: gapCloser(limits.heap, collector),
  }
}

/** The gaps between objects and buffers take up to this share of a container. */
const MAX_GAPS = 1 / 5

/**
 * Adds the gaps between objects to an estimate of the memory. They are the difference to what the system charges the
 * process. That difference is measured only at a new peak, because after a delete it includes memory that is free for reuse.
 */
export function countingGaps(limits: Sizes): (estimate: number, charged: number) => number {
  let [most, gaps] = [0, 0]
  return (estimate, charged) => {
    if (charged > most)
      [most, gaps] = [charged, Math.min(charged - estimate, MAX_GAPS * limits.container)]
    return Math.max(estimate, Math.min(estimate + gaps, charged))
  }
}

/** Counts only heap and buffers as the container, which then has this size. */
export const withContainer = (gauge: Gauge, size: number): Gauge => ({
  ...gauge,
  limits: { heap: gauge.limits.heap, container: size },
  read() {
    const usage = gauge.read()
    return { ...usage, runtime: 0, container: usage.heap + usage.buffers }
  },
})
