import { concatMap, delay, filter, merge, noop, of, pipe, Subject } from 'rxjs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { memory } from '../../../adapters/storage/memory.ts'
import { latency } from '../../../adapters/transport/memory.ts'
import { leaderOf, type State } from '../../../lib/protocol/state.ts'
import type { DiskRequest, Notice } from '../../../lib/protocol/storage.ts'
import type { RaftOptions } from '../../../node/main.ts'
import { seeded } from '../../../extensions/testing/seeded.ts'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'

const ids = ['a', 'b', 'c']
const machine = { initial: 0, apply: (count: number) => [count + 1, null] as const }

interface Host extends Partial<RaftOptions<number, number, null>> {
  readonly seed?: number
  readonly syncMs?: number
  /** The further time that a confirmed identity takes: its file needs syncs of its own. */
  readonly identityMs?: number
  readonly roundTripMs?: number
}

/** Three servers with the timing of production. Their network reports no crashes by itself. */
function running({ seed = 1, syncMs = 1, identityMs, roundTripMs = 2, ...options }: Host = {}) {
  const clock = new VirtualClock()
  const servers = new VirtualCluster<number, number, null>(
    { link: () => latency(roundTripMs / 2, clock) },
    clock,
  )
  const notices$ = new Subject<Notice>()
  const states = new Map<string, State>()
  const clogged = new Set<string>()
  const slowIdentity = concatMap((request: DiskRequest) =>
    identityMs !== undefined && request.type === 'save' && request.identity?.isConfirmed === true
      ? of(request).pipe(delay(identityMs, clock))
      : of(request),
  )
  for (const [i, id] of ids.entries()) {
    servers.add(id, {
      machine,
      members: ids,
      shortcuts: true,
      random: seeded(seed * 7_919 + i),
      storage: pipe(delay(syncMs, clock), slowIdentity, memory()),
      transport: (outbound$) =>
        merge(servers.join(id)(outbound$.pipe(filter(() => !clogged.has(id)))), notices$),
      ...options,
    })
    servers.watch(id, (node) => node.tools.steps$).subscribe(({ state }) => states.set(id, state))
    servers.start(id)
  }
  onTestFinished(servers.stop)
  const until = (holds: () => boolean): number => {
    const start = clock.now()
    while (!holds() && clock.now() - start < 15_000) servers.pass(10)
    return holds() ? clock.now() - start : Infinity
  }
  const leaderAfter = (term: number) =>
    [...states.values()].find(
      ({ role, commitIndex, term: own }) =>
        own > term && role.type === 'leader' && commitIndex >= role.noopIndex,
    )
  const firstElection = until(() => leaderAfter(0) !== undefined)
  servers.pass(1_000)
  const { term = 0, config } = leaderAfter(0) ?? {}
  const leader = config?.id ?? ''
  const others = ids.filter((id) => id !== leader)
  return {
    servers,
    states,
    leader,
    others,
    term,
    firstElection,
    until,
    isolateLeader: () => servers.partition([[leader], others]),
    /** Nothing of the leader arrives, but it hears the others. */
    clogLeader: () => clogged.add(leader),
    report: (code: string, peer = leader) =>
      notices$.next({ type: 'notice', source: 'transport', code, message: code, peer }),
    /** Milliseconds until the next leader has committed. */
    gap: () => until(() => leaderAfter(term) !== undefined),
  }
}

describe('a silent leader', () => {
  it('keeps its term through twelve pauses of up to 600 ms', () => {
    const { servers, states, leader, term, isolateLeader } = running()
    for (let i = 1; i <= 12; i++) {
      isolateLeader()
      servers.pass(200 + (i * 400) / 12)
      servers.partition(undefined)
      servers.pass(200)
    }
    expect([...states.values()].map((it) => [it.term, leaderOf(it)])).toEqual(
      ids.map(() => [term, leader]),
    )
  })

  it('is replaced after a second, and steps down', () => {
    const { states, leader, isolateLeader, gap, until } = running()
    isolateLeader()
    expect(gap()).toSatisfy((ms: number) => ms >= 950 && ms <= 1_200)
    expect(until(() => states.get(leader)!.role.type !== 'leader')).toBeLessThanOrEqual(200)
  })

  it.each<[string, Host]>([
    ['an explicit `electionTimeout`', { electionTimeout: [150, 300] }],
    ['adaptive timeouts', { adaptiveTimeouts: { atLeast: 100 } }],
  ])('gets no grace with %s', (_, host) => {
    const { isolateLeader, gap } = running(host)
    isolateLeader()
    expect(gap()).toBeLessThanOrEqual(320)
  })

  it('keeps its grace when another server crashes', () => {
    const { others, isolateLeader, report, gap } = running()
    report('peer-disconnected', others[0])
    isolateLeader()
    expect(gap()).toBeGreaterThanOrEqual(950)
  })

  it('has its grace again after it was heard on a new connection', () => {
    const { servers, isolateLeader, report, gap } = running()
    report('peer-disconnected')
    report('peer-connected')
    servers.pass(100)
    isolateLeader()
    expect(gap()).toBeGreaterThanOrEqual(950)
  })
})

describe('a leader whose large message is still arriving', () => {
  it.each<[string, Host]>([
    ['the defaults', {}],
    ['an explicit `electionTimeout`', { electionTimeout: [150, 300] }],
  ])('keeps its followers with %s, and is replaced once the bytes stop', (_, host) => {
    const codes: string[] = []
    const { servers, states, leader, term, report, gap, clogLeader } = running({
      ...host,
      log: ({ code }) => codes.push(code),
    })
    clogLeader()
    for (let i = 0; i < 40; i++) {
      report('peer-sending')
      servers.pass(100)
      expect([...states.values()].map((it) => [it.term, leaderOf(it)])).toEqual(
        ids.map(() => [term, leader]),
      )
    }
    expect(codes).not.toContain('peer-sending')
    expect(gap()).toBeLessThanOrEqual(1_200)
  })

  it('gets no patience from the bytes of another server', () => {
    const { servers, states, leader, others, report, isolateLeader } = running()
    isolateLeader()
    for (let i = 0; i < 13; i++) {
      report('peer-sending', 'stranger')
      servers.pass(100)
    }
    expect(others.map((id) => leaderOf(states.get(id)!))).not.toContain(leader)
  })
})

it('the first leader keeps its term while slow disks confirm the identity', () => {
  const { servers, states } = running({ identityMs: 1_500 })
  servers.pass(2_000)
  expect([...states.values()].map(({ term }) => term)).toEqual([1, 1, 1])
})

describe('a crashed leader', () => {
  it.each(['peer-disconnected', 'peer-down'])('is replaced without a grace after %s', (code) => {
    const { servers, leader, report, gap } = running()
    servers.crash(leader)
    report(code)
    expect(gap()).toBeLessThanOrEqual(320)
  })

  it('gets no grace for messages that arrive after the notice, nor for a new connection', () => {
    const { servers, leader, report, gap } = running()
    report('peer-disconnected')
    servers.pass(60)
    servers.crash(leader)
    servers.pass(10)
    report('peer-connected')
    expect(gap()).toBeLessThanOrEqual(320)
  })

  it('is replaced in one election if it froze first', () => {
    const { servers, states, leader, others, term, report, gap } = running()
    servers.crash(leader)
    servers.pass(600)
    report('peer-disconnected')
    expect(gap()).toBeLessThanOrEqual(170)
    expect(states.get(others[0]!)!.term).toBe(term + 1)
  })
})

it.each([200, 1_000])('an election waits for votes whose saves take %i ms', (syncMs) => {
  for (const seed of [1, 2, 3]) {
    const { servers, states, leader, others, term, report, gap } = running({ syncMs, seed })
    servers.crash(leader)
    report('peer-disconnected')
    gap()
    expect(others.map((id) => states.get(id)!.term - term)).toEqual([1, 1])
  }
})

describe('a transfer', () => {
  const transferring = (host: Host) => {
    const cluster = running(host)
    const { servers, leader, others } = cluster
    const outcomes: unknown[] = []
    const node = servers.node(leader)
    node.propose(1).subscribe({ error: noop })
    servers.pass(1)
    node.transfer(others[0]).subscribe({
      next: (to) => outcomes.push(to),
      error: (error: unknown) => outcomes.push(error),
    })
    return { ...cluster, outcomes, target: others[0]! }
  }

  it('waits for a target with a slow disk', () => {
    const { servers, states, outcomes, target, term } = transferring({ syncMs: 400 })
    servers.pass(3_000)
    expect(outcomes).toEqual([target])
    expect([...states.values()].map((it) => [it.term, leaderOf(it)])).toEqual(
      ids.map(() => [term + 1, target]),
    )
  })

  it('starts no second election while its candidate is silent for 600 ms', () => {
    const { servers, states, target, term, until } = transferring({ syncMs: 20 })
    until(() => ids.every((id) => states.get(id)!.term > term))
    servers.partition([[target], ids.filter((id) => id !== target)])
    servers.pass(600)
    expect(ids.map((id) => states.get(id)!.term)).toEqual(ids.map(() => term + 1))
  })
})

describe('failed elections lengthen the next timeout', () => {
  const hosts: [Host, number][] = [
    [{ syncMs: 200 }, 3_000],
    [{ syncMs: 1_000 }, 15_000],
    [{ roundTripMs: 300 }, 6_000],
    [{ syncMs: 200, shortcuts: false }, 3_000],
    [{ roundTripMs: 400, shortcuts: false }, 15_000],
  ]

  it.each(hosts)('%j has a leader within %i ms', (host, limit) => {
    for (const seed of [1, 2, 3]) {
      const { servers, leader, firstElection, report, gap } = running({ ...host, seed })
      servers.crash(leader)
      report('peer-disconnected')
      expect(Math.max(firstElection, gap())).toBeLessThanOrEqual(limit)
    }
  })

  it('until a leader works', () => {
    const { servers, states, leader, others, report, until } = running({ syncMs: 1_000 })
    servers.crash(leader)
    report('peer-disconnected')
    const isCampaigning = (id: string) => states.get(id)!.role.type !== 'follower'
    expect(until(() => others.some(isCampaigning))).toBeLessThanOrEqual(310)
  })

  it.each<Host>([{ electionTimeout: [150, 300] }, { preVote: false }])(
    'but not with %j',
    (host) => {
      const { states } = running({ ...host, syncMs: 1_000, diskStall: Infinity })
      expect(states.get('a')!.term).toBeGreaterThan(25)
    },
  )
})
