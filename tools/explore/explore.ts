/**
 * A model checker for the real reducer. It searches breadth first through every cluster state within some
 * bounds: every order of messages, losses, duplicates, timeouts, saves and crashes. The first violation
 * that it finds has the fewest moves.
 *
 * To keep the number of states small, it leaves out what cannot hide a violation:
 * - Time. Events come either just after everything that a server remembers, or after all its timeouts
 * (`server.ts`). So any timeout may fire at any moment, and states contain no times.
 * - Loss. A message that never arrives is lost. Losses are explicit only when too many messages are in
 * flight (`moves.ts`).
 * - Down time. A server that is down behaves like one without events.
 * - Names. Clusters that differ only in the names of their servers count as one.
 * - Applying. It happens at once, unless there are reads: only they wait for it.
 */
import { namesOf, type Bounds } from './bounds.ts'
import { findInCluster, type Cluster } from './cluster.ts'
import { Histories } from './history.ts'
import { invariants, type Finding, type Invariant } from './invariants.ts'
import { successors, type Successor } from './moves.ts'
import { VisitedSet } from './visitedSet.ts'
import { diskOf, type Reduce } from './server.ts'
import { StateCache } from './stateCache.ts'

export interface Limits {
  /** Maximum number of moves. Default: unlimited. */
  readonly depth?: number
  /** Stops the exploration early when it returns true. */
  readonly isOver?: () => boolean
  /** Invariants to check. Default: all. */
  readonly watch?: readonly Invariant[]
  /**
   * Cluster states to pass in this order. The search goes from one to the next, and explores everything
   * after the last one. This reaches deep states, and proves nothing about the others.
   */
  readonly via?: readonly Waypoint[]
  /** Counts clusters that differ only in server names separately, to check the reduction. */
  readonly isAsymmetric?: boolean
  readonly onDepth?: (depth: number, distinct: number) => void
  /** Sees each distinct cluster after the start, to show which situations the bounds reach. */
  readonly onCluster?: (cluster: Cluster) => void
}

export type Waypoint = (cluster: Cluster) => boolean

export interface Exploration {
  /** Number of moves. */
  readonly visited: number
  /** Number of distinct clusters, apart from server names. */
  readonly distinct: number
  /** Number of distinct states of a single server. */
  readonly locals: number
  /** All clusters within this number of moves were checked. */
  readonly depth: number
  /** Whether every cluster within the bounds was checked. */
  readonly complete: boolean
  readonly violation: Violation | undefined
  /** The moves to the last waypoint, if it was reached. */
  readonly pathToWaypoint: readonly Successor[] | undefined
}

export interface Violation {
  readonly findings: readonly Finding[]
  /** The moves to the violation. */
  readonly path: readonly Successor[]
}

/** A cluster whose next moves are still to be explored. */
interface Frontier {
  readonly cluster: Cluster
  readonly path: Path | undefined
}

/** The moves to a cluster, as a linked list of choices among the successors. */
interface Path {
  readonly before: Path | undefined
  readonly choice: number
}

export function explore(reduce: Reduce, bounds: Bounds, limits: Limits = {}): Exploration {
  return new Explorer(reduce, bounds, limits).run()
}

class Explorer {
  readonly #cache: StateCache
  readonly #histories: Histories
  #seen = new VisitedSet()
  readonly #watch: ReadonlySet<Invariant>
  #visited = 0
  #distinct = 0
  #depth = 0
  #violation: Violation | undefined

  constructor(
    reduce: Reduce,
    private readonly bounds: Bounds,
    private readonly limits: Limits,
  ) {
    this.#cache = new StateCache(reduce, bounds)
    this.#histories = new Histories(this.#cache.renamings)
    this.#watch = new Set(limits.watch ?? invariants)
  }

  run(): Exploration {
    let from: Frontier | undefined = { cluster: this.#start(), path: undefined }
    for (const waypoint of this.limits.via ?? []) {
      from = from && this.#search(from, waypoint).found
    }
    const last = from
    const isComplete = from !== undefined && this.#search(from).isComplete
    return {
      visited: this.#visited,
      distinct: this.#distinct,
      locals: this.#cache.locals,
      depth: this.#depth,
      complete: isComplete && this.limits.via === undefined,
      violation: this.#violation,
      pathToWaypoint: last && this.#replay(last.path),
    }
  }

  /** Searches breadth first from one cluster, until the waypoint if there is one. */
  #search(
    from: Frontier,
    waypoint?: Waypoint,
  ): { found?: Frontier | undefined; isComplete: boolean } {
    this.#seen = new VisitedSet()
    this.#isNew(from.cluster)
    const maxDepth = this.limits.depth ?? Infinity
    let frontier: readonly Frontier[] = [from]
    for (let depth = 0; frontier.length > 0 && depth < maxDepth; depth++) {
      const further = this.#nextDepth(frontier, waypoint)
      if (further === undefined) break
      const found = waypoint && further.find(({ cluster }) => waypoint(cluster))
      if (found !== undefined) return { found, isComplete: false }
      frontier = further
      this.#depth++
      this.limits.onDepth?.(this.#depth, this.#distinct)
    }
    return { isComplete: frontier.length === 0 }
  }

  #start(): Cluster {
    const servers = namesOf(this.bounds).map((id) => {
      const disk = this.bounds.disks?.[id]
      return this.#cache.started(id, disk === undefined ? undefined : diskOf(disk))
    })
    return { servers, messages: [], history: this.#histories.first }
  }

  /** Returns all new clusters one move further, or `undefined` if the search must stop. */
  #nextDepth(frontier: readonly Frontier[], waypoint?: Waypoint): readonly Frontier[] | undefined {
    const further: Frontier[] = []
    for (const [i, { cluster, path }] of frontier.entries()) {
      if (i % 256 === 0 && this.limits.isOver?.() === true) return undefined
      const next = successors(this.#cache, this.#histories, cluster)
      for (let choice = 0; choice < next.length; choice++) {
        const after = next[choice]!
        this.#visited++
        // The reducer threw an error: there is no state to continue from.
        const hasFailed = after.findings.some(({ invariant }) => invariant === 'engine')
        const isNew = !hasFailed && this.#isNew(after.cluster)
        if (!isNew && after.findings.length === 0) continue
        const there: Path = { before: path, choice }
        if (this.#isViolated(after, there)) return undefined
        if (!isNew) continue
        this.limits.onCluster?.(after.cluster)
        further.push({ cluster: after.cluster, path: there })
        if (waypoint?.(after.cluster) === true) return further
      }
    }
    return further
  }

  #isViolated({ cluster, findings }: Successor, path: Path): boolean {
    const all = [...findings, ...findInCluster(cluster)]
    const watched = all.filter(({ invariant }) => this.#watch.has(invariant))
    if (watched.length === 0) return false
    this.#violation = { findings: watched, path: this.#replay(path) }
    return true
  }

  /** Repeats the moves of a path. */
  #replay(path: Path | undefined): readonly Successor[] {
    const choices: number[] = []
    for (let at: Path | undefined = path; at !== undefined; at = at.before)
      choices.unshift(at.choice)
    const moves: Successor[] = []
    for (const choice of choices) {
      const cluster = moves.at(-1)?.cluster ?? this.#start()
      moves.push(successors(this.#cache, this.#histories, cluster)[choice]!)
    }
    return moves
  }

  /** The renaming with the smallest hash represents all clusters that differ only in names. */
  #isNew({ servers, messages, history }: Cluster): boolean {
    const end = this.limits.isAsymmetric === true ? 2 : history.hashes.length
    let bestHigh = 0
    let bestLow = 0
    for (let at = 0; at < end; at += 2) {
      let high = history.hashes[at]!
      let low = history.hashes[at + 1]!
      for (const { hashes } of servers) {
        high = (high + hashes[at]!) | 0
        low = (low + hashes[at + 1]!) | 0
      }
      for (const { hashes } of messages) {
        high = (high + hashes[at]!) | 0
        low = (low + hashes[at + 1]!) | 0
      }
      if (at > 0 && (high > bestHigh || (high === bestHigh && low >= bestLow))) continue
      bestHigh = high
      bestLow = low
    }
    const isNew = this.#seen.add(bestHigh, bestLow)
    if (isNew) this.#distinct++
    return isNew
  }
}
