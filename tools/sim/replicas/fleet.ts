import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import {
  concat,
  defer,
  first,
  ignoreElements,
  interval,
  map,
  of,
  Subject,
  take,
  timer,
  type Observable,
} from 'rxjs'
import type { Members, Notice } from 'rxraft'
import { memory, memoryDisk, type MemoryDisk } from 'rxraft/storage/memory'
import { spaceNotice } from '../../../adapters/disk/shortage.ts'
import { bootstrapOf } from '../../../extensions/replica/bootstrapOption.ts'
import { createReplica } from '../../../extensions/replica/createReplica.ts'
import type {
  LeaveOptions,
  ReplicaNode,
  ReplicaStatus,
  Waiting,
} from '../../../extensions/replica/index.ts'
import type { World } from '../../../extensions/replica/loop.ts'
import { firstSaved, newId, type Saved } from '../../../extensions/replica/rules/profile.ts'
import type { ReplicaEvent } from '../../../extensions/replica/rules/state.ts'
import { seeded } from '../../../extensions/testing/seeded.ts'
import { VirtualClock } from '../../simulator/time/virtualClock.ts'
import { filling } from '../filling.ts'
import { Network } from './network.ts'

type Writes = readonly number[]

const machine = {
  initial: [] as Writes,
  apply: (writes: Writes, write: number) => [[...writes, write] as Writes, null] as const,
  query: (writes: Writes, _query: null) => writes,
}

/** Few heartbeats make virtual seconds cheap. The rules keep their real times. */
const ENGINE = {
  heartbeat: 250,
  electionTimeout: [500, 1_000],
  snapshotEntries: 20,
  snapshotTailBytes: 0,
  slabBytes: 1 << 16,
  strict: false,
} as const

const STEP_MS = 100

/** A full disk is tried again after so long. */
const SPACE_MS = 1_000

/** A machine with an address and a disk. */
export interface Host {
  readonly name: string
  address: string
  disk: MemoryDisk
  readonly isFull$: Subject<boolean>
  saved: Saved | undefined
  /** Whether the disk has no space for this value. */
  refuses?: ((saved: Saved) => boolean) | undefined
  node: ReplicaNode<number, null, null, Writes, Writes> | undefined
  isLeaving: boolean
  /** The latest result of its lookup. */
  listed?: readonly string[] | 'failed' | undefined
  readonly notices: Notice[]
}

export interface StartOptions {
  readonly voters?: number
  readonly bootstrap?: number | false | { readonly until: string | undefined }
  readonly isAlone?: boolean
  readonly isSameHost?: boolean
  readonly companion?: World['companion']
}

function present<T>(stream: Observable<T>): T {
  let value: T | undefined
  stream.pipe(take(1)).subscribe((latest) => (value = latest))
  return value!
}

export const statusOf = ({ node }: Host): ReplicaStatus => present(node!.status$)
export const isReady = ({ node }: Host): boolean => node !== undefined && present(node.isReady$)
export const waitingOf = ({ node }: Host): Waiting | undefined => present(node!.waiting$)
export const idOf = ({ saved }: Host): string => saved!.id

/** Real engines and rules, on simulated time, disks, network and lookups. */
export class Fleet {
  readonly clock: VirtualClock
  readonly network: Network
  readonly random: () => number
  readonly hosts: Host[] = []
  /** The initial members of each cluster that was ever decided. */
  readonly clusters = new Set<string>()
  readonly acknowledged: number[] = []
  readonly failedWrites: unknown[] = []
  /** `undefined` is a failure. */
  lookup: (host: Host) => readonly Host[] | undefined = () => this.running
  /** Milliseconds between two writes, each at a random ready replica. */
  writeEvery = 500
  /** Assertions that run after each step. */
  readonly checkers: (() => void)[] = []
  /** All deployments on this network. */
  readonly #fleets: Fleet[]
  readonly #violations: unknown[] = []
  #addresses = 0

  /** With a neighbour, this is another deployment on the same network, with the same secret. */
  constructor(seed: number, neighbour?: Fleet) {
    this.random = seeded(seed)
    this.clock = neighbour?.clock ?? new VirtualClock()
    this.network = neighbour?.network ?? new Network(this.clock)
    this.#fleets = neighbour ? neighbour.#fleets : []
    this.#fleets.push(this)
  }

  get running(): Host[] {
    return this.hosts.filter(({ node }) => node !== undefined)
  }

  get leader(): Host | undefined {
    return this.running.find((host) => statusOf(host).role === 'leader')
  }

  get members(): Members {
    return statusOf(this.leader ?? this.running[0]!).members
  }

  /** The running voters, with the leader first. */
  get voters(): Host[] {
    const { leader, members } = this
    return this.running
      .filter((host) => members.voters.includes(idOf(host)))
      .sort((a, b) => Number(b === leader) - Number(a === leader))
  }

  get standbys(): Host[] {
    return this.running.filter((host) => this.members.learners.includes(idOf(host)))
  }

  pick<T>(items: readonly T[]): T | undefined {
    return items[Math.floor(this.random() * items.length)]
  }

  /** Adds a host that does not run. */
  create(): Host {
    const name = `${this.#fleets[0] === this ? 'h' : 'n'}${this.hosts.length}`
    const host: Host = {
      name,
      address: '',
      disk: memoryDisk(),
      isFull$: new Subject(),
      saved: undefined,
      node: undefined,
      isLeaving: false,
      notices: [],
    }
    this.move(host)
    this.hosts.push(host)
    return host
  }

  add(count: number, options?: StartOptions): Host[] {
    return Array.from({ length: count }, () => this.start(this.create(), options))
  }

  start(host: Host, options: StartOptions = {}): Host {
    const { clock, random, network } = this
    const world = this.worldOf(host, options)
    const log = (notice: Notice) => host.notices.push(notice)
    const node = createReplica(
      {
        ...ENGINE,
        shortcuts: true,
        machine,
        storage: filling(memory(host.disk), host.isFull$),
        scheduler: clock,
        turnScheduler: clock,
        random,
        log,
      },
      world,
      (answer) => network.transport(world.saved.id, host.address, answer),
    )
    Object.assign(host, { node, isLeaving: false, listed: undefined })
    node.members$.subscribe({
      next: ({ voters, outgoing, wantedVoters }) => {
        const hasShrunk = voters.length < outgoing.length && voters.length !== wantedVoters
        if (hasShrunk && !options.isSameHost)
          this.#violations.push(new Error(`the voters shrank to ${voters.join()}`))
      },
      error: (error: unknown) => this.#violations.push(error),
      complete: () => (host.node = undefined),
    })
    node.connect()
    clock.runUntil(clock.now())
    return host
  }

  worldOf(host: Host, options: StartOptions): World {
    const { voters = 3, bootstrap = voters, isAlone = false, isSameHost = false } = options
    const hex = (): string => Math.floor(this.random() * 2 ** 32).toString(16)
    const lookUp = (): ReplicaEvent => {
      const addresses = this.lookup(host)?.map(({ address }) => address)
      host.listed = addresses ?? 'failed'
      return addresses
        ? { type: 'listed', addresses }
        : { type: 'lookupFailed', failure: 'SERVFAIL' }
    }
    return {
      settings: {
        incarnation: hex(),
        voters,
        ...bootstrapOf({ voters, bootstrap, discover: isAlone ? undefined : [] }),
        isAlone,
        isSameHost,
        address: undefined,
        advertise: (address) => address,
      },
      saved: host.saved ?? firstSaved(newId(host.name, hex()), false),
      save: (saved) => this.#save(host, saved),
      noteLoss: (error) => this.#violations.push(error),
      lookups$: timer(1 + this.random() * 50, 500, this.clock).pipe(map(lookUp)),
      probe: (to, own) => this.network.probe(host.address, to, own),
      companion: options.companion,
    }
  }

  /** The value is on disk at once, but the replica learns that in a later turn. */
  #save(host: Host, saved: Saved): Observable<Notice> {
    const write$ = defer(() => {
      host.saved = saved
      if (saved.initialMembers) this.clusters.add(saved.initialMembers.voters.join())
      return timer(0, this.clock).pipe(ignoreElements())
    })
    if (!host.refuses?.(saved)) return write$
    const space$ = interval(SPACE_MS, this.clock).pipe(first(() => !host.refuses?.(saved)))
    const notice = (isShort: boolean): Notice => spaceNotice(host.name, isShort)
    return concat(of(notice(true)), space$.pipe(map(() => notice(false))), write$)
  }

  kill(...hosts: Host[]): void {
    for (const { node } of hosts) node?.connect().unsubscribe()
  }

  loseDisk(host: Host): Host {
    this.kill(host)
    return Object.assign(host, { disk: memoryDisk(), saved: undefined })
  }

  move(host: Host): void {
    host.address = `10.0.${this.#fleets.indexOf(this)}.${++this.#addresses}:7001`
  }

  beginLeaving(host: Host, options?: LeaveOptions): void {
    host.isLeaving = true
    void host.node?.leave(options)
  }

  async leave(hosts: readonly Host[], within = 5_000): Promise<void> {
    for (const host of hosts) this.beginLeaving(host)
    await this.until('they have left', () => hosts.every(({ node }) => node === undefined), within)
  }

  async run(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= STEP_MS) {
      const now = this.clock.now()
      for (const fleet of this.#fleets) if (now % fleet.writeEvery === 0) fleet.#write(now)
      this.clock.runUntil(now + STEP_MS)
      await setImmediate()
      for (const fleet of this.#fleets) {
        assert.ifError(fleet.#violations[0])
        for (const check of fleet.checkers) check()
      }
    }
  }

  #write(write: number): void {
    const host = this.pick(this.running.filter((it) => !it.isLeaving && isReady(it)))
    host?.node!.apply(write).then(
      () => this.acknowledged.push(write),
      (error: unknown) => this.failedWrites.push(error),
    )
  }

  async until(what: string, holds: () => boolean, within = 30_000): Promise<void> {
    for (let left = within; !holds(); left -= STEP_MS) {
      if (left <= 0) assert.fail(`not within ${within} ms: ${what}\n${this.describe()}`)
      await this.run(STEP_MS)
    }
  }

  /** Waits until all replicas are ready, and all voters run. */
  whole(within?: number, voters = 3): Promise<void> {
    const isWhole = (): boolean =>
      this.running.every(isReady) &&
      this.voters.length === voters &&
      this.members.voters.length === voters &&
      this.members.outgoing.length === 0
    return this.until(`all are ready, and ${voters} vote`, isWhole, within)
  }

  /** Asserts one cluster that takes writes, and each acknowledged write once on every replica. */
  async verify(): Promise<void> {
    const { length } = this.acknowledged
    await this.until('a write succeeds', () => this.acknowledged.length > length)
    assert.equal(this.clusters.size, 1, 'a second cluster')
    const expected = [...this.acknowledged]
    for (const host of this.running) {
      const writes = () => present(host.node!.query(null, { consistency: 'stale' })) ?? []
      await this.until(
        `${host.name} has every write`,
        () => expected.every((it) => writes().includes(it)),
        5_000,
      )
      assert.equal(new Set(writes()).size, writes().length)
    }
  }

  describe(): string {
    const lines = this.running
      .map(statusOf)
      .map(
        ({ id, role, lastIndex, members: { voters, outgoing, learners }, waiting }) =>
          `${id} ${role} at ${lastIndex}, voters ${voters}, outgoing ${outgoing}, standbys ${learners}: ${waiting?.message ?? ''}`,
      )
    return lines.join('\n')
  }
}

export type Scenarios = Readonly<Record<string, (fleet: Fleet) => Promise<void>>>

/** Starts replicas, and waits until their cluster has some writes. */
export async function formed(fleet: Fleet, count = 3): Promise<Host[]> {
  const hosts = fleet.add(count)
  await fleet.whole()
  await fleet.run(2_000)
  return hosts
}

/** Asserts that the status and the log of a replica say what it waits for. */
export function assertWaits(host: Host, code: string, ...words: string[]): void {
  const { waiting } = statusOf(host)
  assert.equal(waiting?.code, code)
  const text = `${waiting.message}. ${waiting.remedy}`
  for (const word of words) assert.ok(text.includes(word), `"${text}" lacks ${word}`)
  assert.equal(host.notices.findLast((it) => it.code === 'replica-waiting')?.message, text)
}

export const hasNoticed = ({ notices }: Host, code: string): boolean =>
  notices.some((it) => it.code === code)

/** The codes of a replica's warnings and errors. */
export const warningsOf = ({ notices }: Host): string[] =>
  notices.filter(({ level }) => level === 'warn' || level === 'error').map(({ code }) => code)
