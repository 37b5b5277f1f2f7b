import type { Subscription } from 'rxjs'
import type { Step } from '../../../lib/turn.ts'
import type { Index, NodeId } from '../../../lib/types.ts'
import { combine } from '../../../operators/combine/combine.ts'
import type { CommandResult } from '../../../operators/machines/common/sessions.ts'
import type { RaftOptions } from '../../../operators/options/options.ts'
import { raft } from '../../../operators/raft.ts'
import { SimulatedDisk } from '../disk/simulatedDisk.ts'
import { delayed } from '../durable/databaseFaults.ts'
import { SimulatedDatabase, type Perform } from '../durable/simulatedDatabase.ts'
import { Prng } from '../profile/prng.ts'
import type { SimulatedNetwork } from '../simulatedNetwork.ts'
import { ServerClock } from '../time/serverClock.ts'
import type { VirtualClock } from '../time/virtualClock.ts'
import {
  ledgerDatabase,
  ledgerIn,
  ledgerReducer,
  RELEASES,
  type Decide,
  type Ledger,
  type LedgerNode,
  type Release,
} from './releases.ts'

/** What the servers of a run share. */
export interface Surroundings {
  readonly seed: number
  readonly kind: 'reducer' | 'parts' | 'durable'
  readonly clock: VirtualClock
  readonly network: SimulatedNetwork
  onStep(server: ApplicationServer, step: Step): void
  onDecided(index: Index, ok: boolean): void
  onError(server: ApplicationServer, error: unknown): void
}

type Options = Pick<
  RaftOptions<never, never, never>,
  'members' | 'witnesses' | 'snapshotEntries' | 'snapshotTailBytes'
>

/** Small enough for a snapshot to have several. */
const CHUNK_BYTES = 400

const ignore = (): void => undefined

/** A server whose application can have another release at each start. */
export class ApplicationServer {
  readonly clock: ServerClock
  readonly disk: SimulatedDisk
  node: LedgerNode | undefined
  release = RELEASES[0]!
  /** The latest step of any incarnation. */
  step: Step | undefined
  readonly #chance: Prng
  readonly #database = new SimulatedDatabase(true)
  #running: Subscription | undefined
  #ledger: Ledger = []
  #restored: Ledger = []

  constructor(
    readonly id: NodeId,
    private readonly options: Options,
    private readonly run: Surroundings,
  ) {
    this.#chance = new Prng(run.seed, `server ${id}`)
    this.clock = new ServerClock(run.clock)
    const observer = { durable: ignore, wiped: ignore, faultStruck: ignore }
    this.disk = new SimulatedDisk(id, run.clock, this.#chance, observer, undefined, CHUNK_BYTES)
  }

  /** What the machine really has, even while the node refuses to say. */
  get ledger(): Ledger {
    return this.run.kind === 'durable' ? ledgerIn(this.#database.latest) : this.#ledger
  }

  start(release: Release): void {
    if (this.node !== undefined) return
    this.release = release
    this.#ledger = []
    const node = (this.node = this.#createNode())
    node.tools.steps$.subscribe({
      next: (step) => this.#onStep(step),
      error: (error: unknown) => {
        this.crash(1)
        this.run.onError(this, error)
      },
    })
    this.#running = node.connect()
  }

  /** Cuts the power. The part `keep` of the unsynced data is on disk afterwards. */
  crash(keep: number): void {
    if (this.node === undefined) return
    this.node = undefined
    this.disk.lose(keep)
    this.#running?.unsubscribe()
    this.clock.clear()
    this.#database.losePower(keep)
  }

  #createNode(): LedgerNode {
    const { id, clock, release, run } = this
    const deliver = (work: () => void): void => clock.deliver(work)
    const options = {
      ...this.options,
      id,
      storage: this.disk.open(deliver),
      transport: run.network.join(id, deliver),
      scheduler: clock,
      turnScheduler: clock,
      random: this.#chance.next,
      forward: true,
      log: false as const,
      strict: false,
      slabBytes: 2 ** 16,
    }
    if (run.kind === 'durable') {
      const machine = ledgerDatabase(this.#decide, release, this.#database, this.#perform)
      return raft({ ...options, machine: { ...machine, commitDelay: this.#chance.pick([0, 20]) } })
    }
    const ledger = ledgerReducer(this.#decide, release, (restored) => (this.#restored = restored))
    if (run.kind === 'reducer') return raft({ ...options, machine: ledger })
    const upgrades = { ledger: release.version === undefined ? [] : [release.version] }
    return raft({ ...options, machine: combine({ ledger }, { main: 'ledger', upgrades }) })
  }

  /** The text of the error differs between servers, which must raise no alarm. */
  readonly #decide: Decide = (command, index) => {
    const ok = this.release.accepts.includes(command)
    this.run.onDecided(index, ok)
    return ok ? undefined : new Error(`${this.release.name} on ${this.id} refuses`)
  }

  readonly #perform: Perform = (call, effect) =>
    call === 'sync' || call === 'restore'
      ? delayed(effect, (work) => this.clock.after(this.#chance.between(0, 5), work))
      : effect()

  #onStep(step: Step): void {
    this.step = step
    for (const event of step.events) {
      if (event.type === 'pieceRestored' && event.isLast) this.#ledger = this.#restored
      if (event.type !== 'applied') continue
      const results = event.batches.flatMap((batch) => batch.results as readonly CommandResult[])
      this.#ledger = [...this.#ledger, ...results.filter(({ ok }) => ok).map(({ index }) => index)]
    }
    this.run.onStep(this, step)
  }
}
