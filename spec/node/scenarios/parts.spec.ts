import { runInNewContext } from 'node:vm'
import { VirtualTimeScheduler, type Observable, type Subscription } from 'rxjs'
import { combine, ConfigError, type Machine, type RaftNode } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { seeded } from 'rxraft/testing'
import { network } from 'rxraft/transport/memory'
import { describe, expect, it } from 'vitest'
import { raft } from '../../support/standIn.ts'

type Release = Machine<unknown, unknown, unknown, unknown, unknown>

const euros: Machine<number, number, number, null, number> = {
  initial: 0,
  apply: (sum, by) => [sum + by, sum + by],
  query: (sum) => sum,
  fingerprint: (sum) => sum,
}

const cents: typeof euros = {
  ...euros,
  version: 1,
  upgrade: (sum) => 100 * sum,
  apply: (sum, by, context) => euros.apply(sum, context.version === 1 ? 100 * by : by, context),
}

const members = ['a', 'b', 'c']

/** Three servers in virtual time, each with a release of its own. `a` leads, and they compare every state. */
class Servers {
  /** Servers that stopped, each with the name of its error. */
  readonly failures: string[] = []
  readonly #scheduler = new VirtualTimeScheduler()
  readonly #network = network({ scheduler: this.#scheduler })
  readonly #random = seeded(1)
  readonly #storages = new Map(members.map((id) => [id, memory()]))
  readonly #nodes = new Map<string, RaftNode<unknown, unknown, unknown, unknown>>()
  readonly #running = new Map<string, Subscription>()

  constructor(release: Release) {
    this.start(release, ...members)
  }

  get leader() {
    return this.#nodes.get('a')!
  }

  start(machine: Release, ...ids: string[]): void {
    const scheduler = this.#scheduler
    for (const id of ids) {
      this.#running.get(id)?.unsubscribe()
      const node = raft({
        id,
        members,
        machine,
        scheduler,
        turnScheduler: scheduler,
        storage: this.#storages.get(id)!,
        transport: this.#network.join(id),
        random: this.#random,
        priorities: { a: 9 },
        fingerprintEntries: 1,
        snapshotTailBytes: 0,
        log: false,
      })
      node.status$.subscribe({
        error: (error: unknown) => this.failures.push(`${id}: ${(error as Error).name}`),
      })
      this.#nodes.set(id, node)
      this.#running.set(id, node.connect())
    }
    this.#advance()
  }

  /** Returns the last value or the error of a call. */
  finish(call$: Observable<unknown>): unknown {
    let last: unknown
    const keep = (value: unknown) => (last = value)
    call$.subscribe({ next: keep, error: keep })
    this.#advance()
    return last
  }

  apply = (command: unknown) => this.finish(this.leader.propose(command))
  upgrade = () => this.finish(this.leader.upgrade())
  queryAll = (query: unknown) =>
    [...this.#nodes.values()].map((node) => this.finish(node.query(query)))

  #advance(): void {
    this.#scheduler.maxFrames = this.#scheduler.frame + 1500
    this.#scheduler.flush()
  }
}

describe('a rolling upgrade', () => {
  it('switches a reducer at the same entry on all servers, also when they restart', () => {
    const servers = new Servers(euros)
    for (const id of members) {
      servers.start(cents, id)
      servers.apply(1)
    }
    expect(servers.queryAll(null)).toEqual([3, 3, 3])
    expect(servers.upgrade()).toBe(1)
    servers.apply(1)
    servers.finish(servers.leader.snapshot())
    servers.start(cents, ...members)
    servers.apply(1)
    expect([servers.queryAll(null), servers.failures]).toEqual([[500, 500, 500], []])
  })

  it('upgrades its only part with a version without `upgrades`, and can name them later', () => {
    const parts = { till: cents, tips: euros }
    const servers = new Servers(combine({ ...parts, till: euros }, { main: 'till' }))
    for (const id of members) {
      servers.apply(1)
      servers.start(combine(parts, { main: 'till' }), id)
    }
    expect(servers.queryAll(null)).toEqual([3, 3, 3])
    expect(servers.upgrade()).toBe(1)
    servers.start(combine(parts, { main: 'till', upgrades: { till: [1] } }), 'b')
    servers.apply(1)
    expect([servers.queryAll(null), servers.failures]).toEqual([[400, 400, 400], []])
  })

  it.each([
    ['an earlier part gets a version', cents, {}],
    ['that part takes the used number', cents, { upgrades: { tips: [1] } }],
    ['a new part takes the used number', euros, { since: { tips: 1 } }],
  ])('runs no upgrade twice with the advised line, when %s', (_, tips, options) => {
    const servers = new Servers(combine({ till: cents }))
    servers.apply(['till', 1])
    servers.finish(servers.leader.snapshot())
    const parts = { tips, till: cents }
    let line
    try {
      combine(parts, options)
    } catch (error) {
      line = /If "till" already has a version[^`]*`([^`]+)`/.exec(String(error))?.[1]
    }
    const next = combine(parts, { ...options, ...(runInNewContext(`({ ${line} })`) as object) })
    for (const id of members) servers.start(next, id)
    expect(servers.upgrade()).toBe(2)
    expect([servers.queryAll(['till', null]), servers.failures]).toEqual([[100, 100, 100], []])
  })

  it('adds a part to a reducer that ran alone, and later upgrades that reducer', () => {
    const options = { main: 'till', since: { tips: 1 } } as const
    const second = combine({ till: euros, tips: euros }, options)
    const third = combine({ till: cents, tips: euros }, { ...options, upgrades: { till: [2] } })
    const servers = new Servers(euros)
    for (const release of [second, third]) {
      for (const id of members) {
        servers.apply(1)
        servers.finish(servers.leader.snapshot())
        servers.start(release, id)
      }
      expect(servers.upgrade()).toBe(release.version)
      servers.apply(['tips', 5])
    }
    servers.apply(1)
    expect(servers.queryAll(null)).toEqual([700, 700, 700])
    expect([servers.queryAll(['tips', null]), servers.failures]).toEqual([[10, 10, 10], []])
  })

  it('refuses a new part everywhere until the upgrade, which by force stops a server without it', () => {
    const next = combine(
      { till: euros, tips: cents },
      { since: { tips: 1 }, upgrades: { tips: [1] } },
    )
    const servers = new Servers(combine({ till: euros }))
    servers.start(next, 'a', 'b')
    expect(String(servers.apply(['tips', 1]))).toContain('there is no part "tips"')
    expect(servers.failures).toEqual([])
    servers.finish(servers.leader.upgrade(1, { force: true }))
    servers.apply(['tips', 2])
    servers.finish(servers.leader.snapshot())
    servers.start(next, 'c')
    expect(servers.queryAll(['tips', null])).toEqual([200, 200, 200])
    expect(servers.failures).toEqual(['c: UnknownVersion'])
  })

  it('lets an old server refuse reads if a new part lacks `since`', () => {
    const servers = new Servers(combine({ till: euros }))
    servers.start(combine({ till: euros, tips: euros }), 'a', 'b')
    servers.apply(['tips', 1])
    expect(servers.queryAll(['till', null])).toMatchObject([0, 0, { code: 'diverged' }])
  })
})

it('a new cluster has all parts at their highest version', () => {
  const servers = new Servers(
    combine({ tips: cents }, { since: { tips: 1 }, upgrades: { tips: [3] } }),
  )
  expect(servers.apply(['tips', 1])).toMatchObject({ result: 100 })
})

it.each([
  ['a version without a place', { since: { till: 1 } }],
  ['an upgrade before the part', { since: { till: 2 }, upgrades: { till: [1] } }],
  ['a misspelled part', { since: { till: 0, til: 1 }, upgrades: { till: [1] } }],
])('combine refuses %s', (_, options) => {
  expect(() => combine({ till: cents }, options)).toThrow(ConfigError)
})

it.each<[Record<string, number>, object, string, number]>([
  [{ a: 1, b: 0 }, { since: { b: 1 } }, '{ a: [2] }', 2],
  [{ a: 1, b: 0 }, { since: { b: 2 } }, '{ a: [1] }', 2],
  [{ a: 2, b: 0 }, { since: { b: 2 } }, '{ a: [1, 3] }', 3],
  [{ a: 2, b: 0 }, { since: { b: 5 }, upgrades: { a: [1] } }, '{ a: [1, 6] }', 6],
  [{ a: 1, 'b-c': 1 }, {}, '{ a: [1], "b-c": [2] }', 2],
  [{ a: 1, b: 1 }, { upgrades: { b: [1] } }, '{ a: [2], b: [1] }', 2],
  [{ a: 1 }, { upgrades: { a: 1 } }, '{ a: [1] }', 1],
  [{ a: 1 }, { upgrades: { a: [1, 2] } }, '{ a: [1] }', 1],
])(
  'for the versions %j and the options %j, combine advises %s',
  (versions, options, line, highest) => {
    const parts = Object.fromEntries(
      Object.entries(versions).map(([name, version]) => [name, { ...euros, version }]),
    )
    expect(() => combine(parts, options)).toThrow(`write \`upgrades: ${line}\``)
    const pasted = runInNewContext(`({ upgrades: ${line} })`) as object
    expect(combine(parts, { ...options, ...pasted }).version).toBe(highest)
  },
)

it.each([-1, 1.5, Infinity, 20261231])('combine refuses a part with the version %d', (version) => {
  expect(() => combine({ till: { ...euros, version } })).toThrow('parts.till.version')
})
