import { UnknownVersion } from '../../../lib/errors.ts'
import { fnv1a } from '../../../lib/support/fnv1a.ts'
import type { Step } from '../../../lib/turn.ts'
import type { Index, Millis, NodeId } from '../../../lib/types.ts'
import { versionIn } from '../../../lib/entries/upgrades.ts'
import { Prng } from '../profile/prng.ts'
import { messageOf, type Violation } from '../recorder.ts'
import type { Report } from '../report.ts'
import { SimulatedNetwork } from '../simulatedNetwork.ts'
import { VirtualClock } from '../time/virtualClock.ts'
import { ApplicationServer, type Surroundings } from './applicationServer.ts'
import { OutcomeChecker } from './outcomeChecker.ts'
import { checkQuietCluster, repairAll } from './quietCluster.ts'
import { COMMANDS, RELEASES, type LedgerCommand, type Release } from './releases.ts'

interface Options {
  readonly seed: number
  readonly nodes: number
  readonly duration: Millis
}

/** Runs a cluster whose application has bugs, and is deployed, rolled back and stalled. Then an operator repairs it. */
export const simulateApplication = (options: Options): Report => new ApplicationRun(options).run()

const LEARNER = 'z'
const NEWEST = RELEASES.at(-1)!
const FAULTS = [
  'deploy',
  'deploy',
  'deploy',
  'stall',
  'isolate',
  'lossyLinks',
  'slowDisk',
  'snapshot',
  'upgrade',
  'repair',
] as const
const MAX_EVENTS = 400_000

/** Calls fail often during faults. The checkers judge the servers. */
const IGNORE = { error: () => undefined }

class ApplicationRun implements Surroundings {
  readonly seed: number
  readonly kind: Surroundings['kind']
  readonly clock = new VirtualClock()
  readonly network: SimulatedNetwork
  readonly servers: readonly ApplicationServer[]
  readonly chance: Prng
  readonly #violations: Violation[] = []
  readonly #checker = new OutcomeChecker((checker, message) => this.violate(checker, message))
  /** The releases that this run deploys. With one alone, no server may ever differ. */
  readonly #releases: readonly Release[]
  /** Without `invalid`, some servers never have a failure. */
  readonly #commands: readonly LedgerCommand[]
  readonly #faults: Record<string, number> = {}
  readonly #terms = new Set<number>()
  #operations = 0
  /** An upgrade may enter the log until then, so no server gives up its version. */
  #upgradingUntil: Millis = 0

  constructor(private readonly options: Options) {
    const chance = (this.chance = new Prng((this.seed = options.seed), 'application'))
    this.kind = chance.pick(['reducer', 'parts', 'durable'] as const)
    this.#releases = chance.shuffle(RELEASES).slice(0, chance.whole(1, 4))
    this.#commands = chance.is(0.5) ? COMMANDS : ['plain', 'buggy']
    const members = [...'abcdefghi'].slice(0, options.nodes)
    const witnesses = members.length > 2 && chance.is(0.15) ? members.slice(-1) : []
    const ids = chance.is(0.2) ? [...members, LEARNER] : members
    this.network = new SimulatedNetwork(ids, this.clock, new Prng(this.seed, 'network'), {
      delivered: () => undefined,
      disturbed: (fault) => this.count(fault),
    })
    const logs = chance.is(0.3)
      ? { snapshotEntries: chance.whole(3, 20), snapshotTailBytes: 0 }
      : {}
    const optionsOf = (id: NodeId) =>
      id === LEARNER ? { ...logs, members: [] } : { ...logs, members, witnesses }
    this.servers = ids.map((id) => new ApplicationServer(id, optionsOf(id), this))
  }

  run(): Report {
    const { clock, servers } = this
    clock.limit(MAX_EVENTS)
    try {
      for (const server of servers) server.start(this.#releases[0]!)
      clock.runUntil(400)
      if (servers.at(-1)!.id === LEARNER)
        this.#leader?.node?.change({ learners: [LEARNER] }).subscribe(IGNORE)
      const end = clock.now() + this.options.duration
      this.#repeat(80, end, () => this.#propose())
      this.#repeat(250, end, () =>
        this.#inject(this.chance.pick(FAULTS), this.chance.pick(servers)),
      )
      clock.runUntil(end + 400)
      checkQuietCluster(this)
      if (this.#violations.length === 0 && repairAll(this)) checkQuietCluster(this)
    } catch (error) {
      this.violate('engine', `threw ${messageOf(error)}`)
    }
    return this.#report()
  }

  onStep(server: ApplicationServer, step: Step): void {
    this.#checker.observe(server, step)
    if (step.state.role.type === 'leader') this.#terms.add(step.state.term)
    if (step.save?.batches.some(versionIn)) this.#upgradingUntil = Infinity
  }

  onDecided(index: Index, ok: boolean): void {
    this.#checker.onDecided(index, ok)
  }

  onError(server: ApplicationServer, error: unknown): void {
    // An upgrade does not wait for learners.
    if (error instanceof UnknownVersion && server.id === LEARNER)
      this.clock.after(1, () => server.start(NEWEST))
    else this.violate('no server stops', `${server.id} stopped with ${messageOf(error)}`)
  }

  violate(checker: string, message: string): void {
    if (this.#violations.length === 0)
      this.#violations.push({ checker, at: this.clock.now(), message })
  }

  count(kind: string): void {
    this.#faults[kind] = (this.#faults[kind] ?? 0) + 1
  }

  get #leader(): ApplicationServer | undefined {
    return this.servers.find(({ node, step }) => node && step?.state.role.type === 'leader')
  }

  #repeat(longestPause: Millis, end: Millis, act: () => void): void {
    this.clock.after(this.chance.between(0, longestPause), () => {
      if (this.clock.now() >= end) return
      act()
      this.#repeat(longestPause, end, act)
    })
  }

  #propose(): void {
    const server = this.chance.pick(this.servers)
    // The worst moment for a power cut is right after the caller has heard of a failure.
    const error = (): void => {
      if (this.chance.is(0.1)) this.clock.after(0, () => this.#inject('deploy', server))
    }
    this.#operations++
    const command = this.chance.pick(this.#commands)
    server.clock.deliver(() => server.node?.propose(command, { timeout: 300 }).subscribe({ error }))
  }

  /** Each fault ends by itself. */
  #inject(fault: (typeof FAULTS)[number], server: ApplicationServer): unknown {
    const { chance, network } = this
    const later = (end: () => void) => this.clock.after(chance.between(1, 350), end)
    const others = this.servers.filter((other) => other !== server).map(({ id }) => id)
    const disturb = (rate: number): void => {
      for (const type of ['lose', 'duplicate', 'reorder'] as const) network.inject({ type, rate })
    }
    this.count(fault)
    switch (fault) {
      case 'deploy':
        server.crash(chance.pick([0, 1, chance.next()]))
        return this.clock.after(chance.between(1, 80), () =>
          server.start(this.#nextRelease(server)),
        )
      case 'stall':
        server.clock.pause()
        return later(() => server.clock.resume())
      case 'isolate':
        network.inject({ type: 'partition', groups: [[server.id], others] })
        return later(() => network.inject({ type: 'heal' }))
      case 'lossyLinks':
        disturb(0.2)
        return later(() => disturb(0))
      case 'slowDisk':
        server.disk.slow(40)
        return later(() => server.disk.slow(0))
      case 'snapshot':
        return server.node?.snapshot().subscribe(IGNORE)
      case 'upgrade':
        this.#upgradingUntil = Math.max(this.#upgradingUntil, this.clock.now() + 600)
        return this.#leader?.node?.upgrade(undefined, { timeout: 100 }).subscribe(IGNORE)
      case 'repair':
        return server.node?.repair({ from: chance.pick(others), timeout: 1_000 }).subscribe(IGNORE)
    }
  }

  #nextRelease({ release }: ApplicationServer): Release {
    if (release === NEWEST && this.clock.now() < this.#upgradingUntil) return release
    const next = this.chance.pick(this.#releases)
    // A new cluster begins at the version of its first leader, whatever the others have.
    if (this.servers.every(({ step }) => !step?.state.cluster.identity.isConfirmed)) return release
    if (RELEASES.indexOf(next) < RELEASES.indexOf(release)) this.count('rollback')
    return next
  }

  #report(): Report {
    const { seed, servers, clock } = this
    const total = (kind: 'taken' | 'installed') =>
      servers.reduce((sum, { disk }) => sum + disk.snapshots[kind], 0)
    return {
      seed,
      violations: this.#violations,
      hash: fnv1a(JSON.stringify(servers.map(({ ledger, step }) => [ledger, step?.at]))).toString(
        16,
      ),
      virtualMs: clock.now(),
      elections: this.#terms.size,
      commits: Math.max(...servers.map(({ step }) => step?.state.commitIndex ?? 0)),
      snapshots: { taken: total('taken'), installed: total('installed') },
      operations: this.#operations,
      faults: this.#faults,
      schedule: [],
    }
  }
}
