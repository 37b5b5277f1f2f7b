import { catchError, defer, EMPTY, filter, finalize, map, mergeMap, NEVER, take } from 'rxjs'
import type { Observable } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import type { Applied, Leader, MembershipChange, RaftNode, RoleStatus, Step } from 'rxraft'
import { cluster, cuts, network, slowDisks, type ClusterWith } from 'rxraft/testing'
import { commandsOf, idsOf, joiningOf, lengthOf, SLOW_MS } from './scenario.ts'
import type { RowName, Scenario } from './scenario.ts'

export interface Timed<T> {
  readonly at: number
  readonly value: T
}

type Node = RaftNode<unknown, unknown>

/** What the streams of a server have emitted, over all its starts. */
export interface ServerRun {
  readonly id: string
  readonly codec: Node['codec']
  readonly running: readonly Timed<boolean>[]
  readonly leaders: readonly Timed<Leader | undefined>[]
  readonly roles: readonly Timed<RoleStatus>[]
  readonly commits: readonly Timed<Applied<unknown, unknown>>[]
  readonly restores: readonly Timed<number>[]
  readonly steps: readonly Timed<Step>[]
}

/** The end of a call, with the marble that made it. The row `crash` stands for a server that fails by itself. */
export interface Result {
  readonly at: number
  readonly row: RowName
  readonly letter: string
  readonly error?: Error
}

export interface Run {
  readonly scenario: Scenario
  readonly length: number
  readonly servers: readonly ServerRun[]
  readonly results: readonly Result[]
}

/**
 * Runs the real engine in virtual time. `testOf` writes the same calls in the same order, because that order
 * decides what happens first within a column.
 */
export function run(scenario: Scenario): Run {
  const { size, rows } = scenario
  const length = lengthOf(scenario)
  const results: Result[] = []
  const scheduler = new TestScheduler(() => undefined)
  const now = () => Math.floor(scheduler.now())
  return scheduler.run(({ hot }) => {
    const row = (name: RowName) => hot<string>(rows[name] ?? '')
    const servers = cluster(size, {
      partitions$: unchecked(network(rows.network ?? '')),
      cuts$: unchecked(cuts(rows.cuts ?? '')),
      crash$: unchecked(row('crash')),
      restart$: unchecked(row('restart')),
      ...(rows.slow !== undefined && { storage: slowDisks(rows.slow, SLOW_MS) }),
      ...settingsOf(scenario),
    })
    const report = (result: Omit<Result, 'at'>) => {
      if (now() < length) results.push({ at: now(), ...result })
    }
    servers.failures$.subscribe(({ id, error }) =>
      report({ row: 'crash', letter: id, error: error as Error }),
    )
    const call = (name: RowName, start: (letter: string) => Observable<unknown>) => {
      const end = (letter: string) =>
        start(letter).pipe(
          map(() => report({ row: name, letter })),
          catchError((error: unknown) => {
            report({ row: name, letter, error: error as Error })
            return EMPTY
          }),
        )
      row(name).pipe(mergeMap(end)).subscribe()
    }
    const change = (id: string, plan: MembershipChange) =>
      servers.leaders$.pipe(
        take(1),
        mergeMap(([leader = id]) => servers.node(leader).change(plan)),
        filter(({ type }) => type === 'done'),
      )

    call('snapshot', (id) => servers.node(id).snapshot())
    call('add', (id) => change(id, { voters: [id] }))
    call('remove', (id) => change(id, { remove: [id] }))
    for (const id of idsOf(scenario)) {
      const name = `to-${id}` as const
      row(name).subscribe((letter) =>
        servers.node(id).submit(letter, {
          applied: () => report({ row: name, letter }),
          failed: (error) => report({ row: name, letter, error }),
        }),
      )
    }
    const recorded = servers.ids.map((id) => record(servers, id, now, length))
    servers.connect(hot(`${length}ms |`))
    return { scenario, length, servers: recorded, results }
  })
}

/** Hides a diagram from the cluster, because a scenario that is half typed may have a marble without effect. */
const unchecked = <T>(drawn$: Observable<T>): Observable<T> => defer(() => drawn$)

/** The options of `cluster()` that a scenario needs, besides its faults. */
export function settingsOf(scenario: Scenario) {
  const joining = joiningOf(scenario)
  return {
    ...(joining.length > 0 && { joining }),
    ...(commandsOf(scenario).length > 0 && { forward: true }),
    // Without a tail, a few commands are enough to make a follower need the snapshot.
    ...(scenario.rows.snapshot !== undefined && { snapshotTailBytes: 0 }),
  }
}

function record(servers: ClusterWith<Node>, id: string, now: () => number, end: number): ServerRun {
  const note = <T>(values: Timed<T>[], value: T): void => {
    if (now() < end) values.push({ at: now(), value })
  }
  const collect = <T>(look: (node: Node) => Observable<T>): Timed<T>[] => {
    const values: Timed<T>[] = []
    servers.watch(id, look).subscribe((value) => note(values, value))
    return values
  }
  const running: Timed<boolean>[] = []
  collect(() => {
    note(running, true)
    return NEVER.pipe(finalize(() => note(running, false)))
  })
  return {
    id,
    codec: servers.node(id).codec,
    running,
    leaders: collect((node) => node.leader$),
    roles: collect((node) => node.role$),
    commits: collect((node) => node.commits$),
    restores: collect((node) => node.restored$),
    steps: collect((node) =>
      node.trace$.pipe(
        filter((trace) => trace.type === 'step'),
        map(({ step }) => step),
      ),
    ),
  }
}
