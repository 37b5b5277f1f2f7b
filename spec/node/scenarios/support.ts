import { distinctUntilChanged, map, type Observable } from 'rxjs'
import { TestScheduler, type RunHelpers } from 'rxjs/testing'
import { expect } from 'vitest'
import { latency } from '../../../adapters/transport/memory.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'
import type { Machine } from '../../../lib/types/machine.ts'
import { cluster, type Cluster, type ClusterOptions } from '../../../extensions/testing/index.ts'

/** A state machine that stores all words in order, and returns them for a query. */
export const journal: Machine<string, string, string, 'all', string> = {
  initial: '',
  apply: (written, word) => [written + word, written + word],
  query: (written) => written,
}

export type Journal = Cluster<string, string, 'all', string>

type Options = Partial<ClusterOptions<string, string, string, 'all', string>>

const withoutShortcuts = new WeakSet<TestScheduler>()

interface Helpers extends RunHelpers {
  /** Picks the line of this run, where the two timings differ. */
  readonly by: <T>(lines: { readonly production: T; readonly noShortcut: T }) => T
}

/** Runs a picture of `three` servers twice: with the default options, and with `shortcuts: false`. */
export function marbles(picture: (helpers: Helpers, scheduler: TestScheduler) => void): void {
  for (const timing of ['production', 'noShortcut'] as const) {
    const scheduler = new TestScheduler((actual, expected) =>
      expect(actual, timing).toEqual(expected),
    )
    if (timing === 'noShortcut') withoutShortcuts.add(scheduler)
    scheduler.run((helpers) => picture({ ...helpers, by: (lines) => lines[timing] }, scheduler))
  }
}

/** The election timeout of each server, in ms. */
const electionTimeouts: Readonly<Record<NodeId, number>> = { a: 6, b: 8, c: 11 }

/**
 * Starts three servers with a latency of 1 ms, so that each event has its own column in a marble diagram.
 * The election timeouts are 6 ms for `a`, 8 for `b` and 11 for `c`, and heartbeats follow every 3 ms.
 */
export const three = (scheduler: TestScheduler, options: Options = {}): Journal =>
  cluster({
    ids: ['a', 'b', 'c'],
    machine: journal,
    electionTimeout: [6, 12],
    heartbeat: 3,
    random: (id) => () => (electionTimeouts[id]! - 6) / 6,
    link: () => latency(1, scheduler),
    scheduler,
    shortcuts: !withoutShortcuts.has(scheduler),
    ...options,
  })

/** Server names as marbles. `n` means none. */
export const names = { n: undefined, a: 'a', b: 'b', c: 'c' }

/** Sets of leaders as marbles. */
export const sets = { n: [], a: ['a'], b: ['b'], c: ['c'] }

/** Emits the words that a server applies, over all its restarts. */
export const appliedBy = (servers: Journal, id: NodeId): Observable<string> =>
  servers.watch(id, (node) => node.commits$).pipe(map(({ command }) => command))

/** Emits the terms of a server. */
export const termsOf = (servers: Journal, id: NodeId): Observable<number> =>
  servers
    .watch(id, (node) => node.status$)
    .pipe(
      map(({ term }) => term),
      distinctUntilChanged(),
    )

/** Proposes words to one server as they arrive, and ignores the results. */
export const write = (servers: Journal, id: NodeId, word$: Observable<string>): void => {
  word$.subscribe((word) => servers.node(id).submit(word, silent))
}

const silent = { applied: () => undefined, failed: () => undefined }
