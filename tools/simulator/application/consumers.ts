import { NEVER, type Observable } from 'rxjs'
import type { State } from '../../../lib/protocol/state.ts'
import type { Index, Millis, NodeId } from '../../../lib/protocol/types.ts'
import type { CommitWithResult, FollowedCommit } from '../../../lib/types/streams.ts'
import type { Command } from './books.ts'
import { keepRunning, work } from './handlers.ts'
import type { ModelCommit } from './model.ts'
import { Poison } from './poison.ts'
import type { Running, Stage } from './stage.ts'
import type { States } from './states.ts'

const NAMES = ['mailer', 'auditor'] as const
type Name = (typeof NAMES)[number]

/** The entries that each consumer has handled, on any server. */
export type Handled = Readonly<Record<Name, Set<Index>>>

export const copyHandled = (handled?: Handled): Handled => ({
  mailer: new Set(handled?.mailer),
  auditor: new Set(handled?.auditor),
})

/** Two consumers on each server. The auditor also takes failed commands. The mailer takes results, and has outages. */
export class Consumers {
  readonly poison: Poison
  /** The mailer's receiver is down for good. */
  isStuck = false
  #outageUntil: Millis = 0
  /** Whether a leader has been the only voter, so that nobody could contradict it. */
  #wasAlone = false
  /** The servers whose present snapshot need not wait: a caller wants it, or the disk is full. */
  readonly #urgent = new Set<NodeId>()
  /** The positions before the disk got the last chunk. A later one may move into a log that lacked the earlier. */
  readonly #decidedWith = new Map<NodeId, Readonly<Record<string, Index>>>()

  constructor(
    private readonly stage: Stage,
    private readonly states: States,
    readonly handled: Handled,
  ) {
    this.poison = new Poison(
      stage,
      'mailer',
      (index) => handled.mailer.add(index),
      (index) => this.#mayHaveFailed(index),
    )
    stage.started$.subscribe((at) => {
      for (const name of NAMES) keepRunning(stage, at, this.#consume(at, name))
    })
    stage.step$.subscribe(({ id, step: { state }, before }) => {
      this.#wasAlone ||= state.role.type === 'leader' && state.members.voters.length === 1
      if (before?.snapshots.writing) this.#checkSnapshot(id, before, state)
      else this.#urgent.delete(id)
      if (state.snapshots.writing?.isWhole === false)
        this.#decidedWith.set(id, positionsOf(stage.runningAs(id)?.node))
    })
  }

  /** Consumers owe nothing for commands before they have a position. */
  get haveBegun(): boolean {
    const positions = positionsOf(this.stage.leader?.node)
    return NAMES.every((name) => name in positions)
  }

  start(): void {
    const { stage } = this
    this.poison.start()
    stage.repeat(2_000, () => {
      stage.count('consumerOutage')
      this.#outageUntil = stage.now + stage.chance.between(0, 800)
    })
  }

  missing(): string | undefined {
    const [name] = NAMES.filter((name) => this.#firstOwed(name) !== undefined)
    return name && `the ${name} has not handled entry ${this.#firstOwed(name)!.index}`
  }

  #consume(at: Running, name: Name): Observable<unknown> {
    const options = { after: 'now', retryDelay: 5 } as const
    const handle = (commit: FollowedCommit<Command>) => this.#handle(at, name, commit)
    if (name === 'auditor')
      return at.node.consume(name, handle, { ...options, includeFailed: true })
    const mail = (commit: CommitWithResult<Command, string>) => {
      this.states.checkOutcome(at.id, 'the result', commit.index, true, String(commit.result))
      return this.poison.kills(at, commit.index, this.handled.mailer.has(commit.index))
        ? NEVER
        : handle(commit)
    }
    return at.node.consume(name, mail, { ...options, results: true })
  }

  #handle(at: Running, name: Name, commit: FollowedCommit<Command>): Observable<void> {
    const { stage, states } = this
    const { index, ok } = commit
    const owed = this.#firstOwed(name)?.index ?? Infinity
    states.servedCommit(at.id, `the ${name}`, commit)
    stage.demand(
      index <= owed,
      'consume skips nothing',
      () => `the ${name} of ${at.id} handles entry ${index} before ${owed}`,
    )
    stage.demand(
      (ok || name === 'auditor') && index > (positionsOf(at.node)[name] ?? 0),
      'consume adds nothing',
      () => `the ${name} of ${at.id} handles entry ${index}, which had no effect or is done`,
    )
    const isDown = this.isStuck || (stage.hasFaults && stage.now < this.#outageUntil)
    if (name === 'mailer' && isDown) throw new Error('the receiver is down')
    return work(stage, at, () => this.handled[name].add(index))
  }

  /** A server of the first release ignores the outbox of a snapshot. It finds the commits of consumers only in a log. */
  #checkSnapshot(id: NodeId, before: State, { snapshots, log }: State): void {
    const { stage } = this
    const { writing, waiting } = before.snapshots
    if (waiting.length > 0 || before.disk.isFull) this.#urgent.add(id)
    const isTaken = writing!.isWhole && snapshots.latest === writing!.meta
    if (!isTaken) return
    const lastGone = this.#urgent.delete(id) ? log.base.index : snapshots.latest!.index
    const positions = this.#decidedWith.get(id) ?? {}
    for (const name of NAMES) {
      const owed = this.#firstOwed(name)?.index ?? Infinity
      stage.demand(
        owed > lastGone || (positions[name] ?? -1) < before.log.base.index,
        'snapshots wait for consumers',
        () =>
          `the snapshot of ${id} takes entry ${owed} from the ${name}, which stood at ${positions[name]}`,
      )
    }
  }

  #firstOwed(name: Name): ModelCommit | undefined {
    return this.stage.model.commits.find(
      (commit) =>
        !this.handled[name].has(commit.index) && (name === 'auditor' || this.#isDue(commit)),
    )
  }

  #isDue({ index, word }: ModelCommit): boolean {
    return word !== undefined && !this.#mayHaveFailed(index)
  }

  /** A command that has failed on one server is due, unless that server's state may have become the majority's. */
  #mayHaveFailed(index: Index): boolean {
    const { model } = this.stage
    const mayHaveWon = this.#wasAlone || this.states.spread.has(index) || index <= model.base
    return model.struck.has(index) && mayHaveWon
  }
}

const positionsOf = (node?: { consumerStatus(): readonly { name: string; position: number }[] }) =>
  Object.fromEntries((node?.consumerStatus() ?? []).map((it) => [it.name, it.position]))
