import { concatMap, mergeMap, Subject, take, timer, VirtualTimeScheduler } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { latency } from '../../../adapters/transport/memory.ts'
import { metrics, prometheusText, quantile, type Metrics } from '../../../node/metrics/index.ts'
import type { RaftNode } from '../../../lib/types/node.ts'
import type { ClusterOptions } from '../../../extensions/testing/index.ts'
import { cluster } from '../../../extensions/testing/cluster.ts'

type Node = RaftNode<number, number, 'total', number>

const sum = {
  initial: 0,
  apply: (total: number, by: number) => [total + by, total + by] as const,
  query: (total: number, _: 'total') => total,
}

/** The latest metrics of each server after `ms` of virtual time. Messages take 1 ms, and `a` leads. */
function after(
  ms: number,
  use: (nodes: Readonly<Record<string, Node>>, scheduler: VirtualTimeScheduler) => void,
  options: Partial<ClusterOptions<number, number, number, 'total', number>> = {},
): Readonly<Record<string, Metrics>> {
  const scheduler = new VirtualTimeScheduler(undefined, ms)
  const servers = cluster({
    ids: ['a', 'b', 'c'],
    machine: sum,
    electionTimeout: [10, 30],
    heartbeat: 3,
    random: (id) => () => ({ a: 0, b: 0.5, c: 0.9 })[id]!,
    link: () => latency(1, scheduler),
    scheduler,
    ...options,
  })
  const latest: Record<string, Metrics> = {}
  for (const id of servers.ids) {
    servers
      .watch(id, (node) => metrics(node, { period: 5, scheduler }))
      .subscribe((values) => (latest[id] = values))
  }
  servers.connect()
  use(Object.fromEntries(servers.ids.map((id) => [id, servers.node(id)])), scheduler)
  scheduler.flush()
  return latest
}

describe('the metrics of a node', () => {
  it('need no more of a node than its status, its trace and its counts', () => {
    after(50, ({ a }, scheduler) => {
      const { status$, trace$ } = a!
      const part = { status$, trace$, callCounts: () => a!.callCounts() }
      const seen: Metrics[] = []
      metrics(part, { scheduler })
        .pipe(take(1))
        .subscribe((latest) => seen.push(latest))
      expect(prometheusText(seen[0]!)).not.toContain('consumer')
    })
  })

  it('count commands and elections, and measure how long a command takes', () => {
    const { a, b } = after(300, ({ a }, scheduler) => {
      timer(50, 10, scheduler)
        .pipe(
          take(20),
          concatMap(() => a!.propose(1)),
        )
        .subscribe()
    })
    expect(a).toMatchObject({
      ...{ id: 'a', role: 'leader', term: 1, leader: 'a', spareServers: 1 },
      elections: { begun: 1, won: 1 },
      peers: [
        { id: 'b', lag: 0, behind: 0 },
        { id: 'c', lag: 0, behind: 0 },
      ],
    })
    expect(b).toMatchObject({
      ...{ id: 'b', role: 'follower', term: 1, leader: 'a', spareServers: undefined },
      elections: { begun: 0, won: 0 },
    })
    // The first command opens a session.
    expect(a!.proposals.accepted).toBe(21)
    expect(a!.applied.entries).toBe(21)
    expect(b!.applied).toEqual(a!.applied)
    // One message there, one back.
    expect(a!.commitTime).toMatchObject({ count: 21, sum: 21 * 2 })
    expect(quantile(a!.peers[0]!.ackTime, 0.5)).toBe(2)
  })

  it('count each query by its consistency, even if several share a round', () => {
    const { a, b } = after(100, ({ b }, scheduler) => {
      const kinds = [
        'linearizable',
        'linearizable',
        'stale',
        { within: 9 },
        { atLeast: 1 },
      ] as const
      timer(50, scheduler)
        .pipe(
          mergeMap(() => kinds),
          mergeMap((consistency) => b!.query('total', { consistency })),
        )
        .subscribe()
    })
    expect(b!.reads).toEqual({ linearizable: 2, stale: 1, within: 1, atLeast: 1 })
    expect(a!.reads.linearizable).toBe(0)
  })

  /** `c` crashes, `a` commits 20 commands and compacts its log, and `c` restarts after 1.2 s. */
  function withCrash(ms: number): Readonly<Record<string, Metrics>> {
    const [crash$, restart$] = [new Subject<string>(), new Subject<string>()]
    return after(
      ms,
      ({ a }, scheduler) => {
        timer(40, scheduler).subscribe(() => crash$.next('c'))
        timer(50, 1, scheduler)
          .pipe(
            take(20),
            concatMap(() => a!.propose(1)),
          )
          .subscribe()
        timer(500, scheduler)
          .pipe(concatMap(() => a!.snapshot()))
          .subscribe()
        timer(1_200, scheduler).subscribe(() => restart$.next('c'))
      },
      { crash$, restart$, snapshotTailBytes: 0 },
    )
  }

  it('show the lag of a crashed follower, and no server to spare', () => {
    const { a } = withCrash(1_150)
    expect(a).toMatchObject({ spareServers: 0, peers: [{ lag: 0 }, { lag: 21 }] })
    expect(a!.peers[1]!.lastContact).toBeGreaterThan(1_100)
    expect(a!.peers[1]!.behind).toBeGreaterThan(1_000)
  })

  it('count the snapshot with which a follower catches up', () => {
    const { a, c } = withCrash(1_400)
    expect(a).toMatchObject({ spareServers: 1, snapshots: { taken: 1, installed: 0 } })
    expect(c!.snapshots).toMatchObject({ taken: 0, installed: 1 })
  })

  it.each([false, true])(
    'count the commands that a node refuses at once (ordered: %s)',
    (ordered) => {
      let refused = 0
      const { a } = after(
        100,
        ({ a }, scheduler) => {
          timer(50, scheduler).subscribe(() => {
            for (let i = 0; i < 2_000; i++) {
              a!.submit(1, { applied: () => undefined, failed: () => refused++ }, { ordered })
            }
          })
        },
        { maxUncommittedBytes: 1024, maxAppendBytes: 1024, maxCommandBytes: 1024 },
      )
      expect(refused).toBeGreaterThan(1_000)
      expect(a!.proposals.overloaded).toBe(refused)
    },
  )

  it('have cumulative buckets in seconds and escaped labels for Prometheus', () => {
    const { a, b } = withCrash(300)
    expect(prometheusText({ ...a!, id: 'x"\\\n' }).split('\n')).toEqual(
      expect.arrayContaining([
        String.raw`rxraft_server_info{server="x\"\\\n"} 1`,
        'rxraft_commit_duration_seconds_bucket{le="0.001"} 0',
        'rxraft_commit_duration_seconds_bucket{le="0.0025"} 21',
        'rxraft_commit_duration_seconds_bucket{le="60"} 21',
        'rxraft_commit_duration_seconds_sum 0.042',
        'rxraft_proposals_total{outcome="not_leader"} 0',
      ]),
    )
    expect(prometheusText(b!)).not.toContain('rxraft_spare_servers')
  })
})
