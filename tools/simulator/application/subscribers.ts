import { defer, map, takeWhile, tap, type Observable } from 'rxjs'
import type { Index, NodeId } from '../../../lib/protocol/types.ts'
import { partsOf } from '../../../node/combine/partsOf.ts'
import { contextOf } from '../../../node/streams/contexts.ts'
import type { FollowedCommit, FollowEvent } from '../../../lib/types/streams.ts'
import {
  booksOf,
  lastIndexIn,
  NOTES_SINCE,
  PARTS,
  type Books,
  type Command,
  type Kept,
  type Order,
} from './books.ts'
import { keepRunning, throwSometimes, work } from './handlers.ts'
import { combinedBooks, soundCode } from './machines.ts'
import { cursorOf } from '../../../node/streams/cursors.ts'
import type { Running, Stage } from './stage.ts'
import type { States } from './states.ts'
import { textOf, type Words, type WordTable } from './words.ts'

type Event = FollowEvent<Kept | string, Command>

/** A projection with a saved index and a live view, on each server. */
export class Subscribers {
  readonly #views = new Map<NodeId, string>()

  constructor(
    private readonly stage: Stage,
    private readonly states: States,
  ) {
    stage.started$.subscribe((at) => {
      if (stage.hasFaults && stage.chance.is(0.5)) this.#rewind(at)
      this.#follow(at)
      this.#watch(at)
      this.#watchCommits(at)
      if (stage.world.rules.isCombined && stage.chance.is(0.5)) this.#followPart(at)
    })
  }

  /** What a quiet server has yet to show. */
  missing(id: NodeId): string | undefined {
    const { model, world, application } = this.stage
    const position = world.projections.get(id) ?? 0
    const next = this.#nextChange(position, false)
    if (next <= model.last) return `the projection of ${id} lacks entry ${next}`
    if (this.#views.get(id) !== application.verified(id).ledger)
      return `the live view of ${id} is not its state`
    return undefined
  }

  /** What the live view of a quiet server lacks, if no fault has struck a machine. */
  missingInView(id: NodeId): string | undefined {
    const { model } = this.stage
    const index = model
      .differences('ledger', this.#views.get(id) ?? '', model.last)
      .find((at) => !model.struck.has(at))
    return index === undefined ? undefined : `the live view of ${id} lacks entry ${index}`
  }

  /** Reads the oldest commits that a server has, up to the first reset. They may be older than its version. */
  rereadLog(at: Running): void {
    const { stage, states } = this
    const { cluster, log } = stage.stateOf(at.id)!
    const after = cursorOf(cluster.identity, log.base.index)
    const feed$: Observable<Event> = stage.world.rules.isDurable
      ? at.node.follow({ after, query: ['all', null] })
      : at.node.follow({ after })
    const commits$ = feed$.pipe(
      takeWhile((event) => event.type === 'commit'),
      tap((commit) => states.servedCommit(at.id, 'a late reader', commit)),
    )
    keepRunning(stage, at, commits$)
  }

  /** The projection returns from a backup of its own, so it reads entries that the server's snapshot covers. */
  #rewind({ id, server }: Running): void {
    const { world, chance } = this.stage
    const index = (server.disk.image.snapshot?.mark.index ?? 0) - chance.whole(1, 20)
    if (index > 0 && index < (world.projections.get(id) ?? 0)) world.projections.set(id, index)
  }

  #follow(at: Running): void {
    const { stage } = this
    const { projections, rules } = stage.world
    const feed$ = defer(() => {
      const includeFailed = stage.chance.is(0.5)
      const index = projections.get(at.id)
      const after = index && stage.world.cursors.get(at.id)?.replace(/\d+$/, String(index))
      const options = { after, includeFailed }
      const handle = (event: Event) => {
        this.#check(at.id, event, includeFailed)
        return work(stage, at, () => {
          projections.set(at.id, event.index)
          stage.world.cursors.set(at.id, event.cursor)
        })
      }
      return rules.isDurable
        ? at.node.follow({ ...options, query: ['all', null] }).run(handle)
        : at.node.follow(options).run(handle)
    })
    keepRunning(stage, at, feed$)
  }

  #check(id: NodeId, event: Event, includeFailed: boolean): void {
    const { stage } = this
    const position = stage.world.projections.get(id) ?? 0
    stage.demand(
      event.index >= position,
      'follow never goes back',
      () => `${id} has a ${event.type} at entry ${event.index}, after entry ${position}`,
    )
    if (event.type === 'commit') return this.#checkCommit(id, event, position, includeFailed)
    const { state, index } = event
    const books = booksOf(typeof state === 'string' ? (JSON.parse(state) as Books) : state)
    this.states.served(id, 'a reset', books, { at: index })
  }

  #checkCommit(
    id: NodeId,
    commit: FollowedCommit<Command>,
    position: Index,
    includeFailed: boolean,
  ): void {
    const { stage, states } = this
    const { index } = commit
    const next = this.#nextChange(position, includeFailed)
    const { repairedAt } = stage.stateOf(id)!.comparison
    states.servedCommit(id, 'the projection', commit)
    stage.demand(
      index > position && index <= next && position >= Math.max(stage.model.base, repairedAt),
      'follow skips nothing',
      () =>
        `${id} continues after entry ${position} with ${index}, expected a reset or ${JSON.stringify(stage.model.commitAt(next) ?? next)}`,
    )
  }

  /** The first entry after `position` that a projection must not miss. */
  #nextChange(position: Index, includeFailed: boolean): Index {
    const { commits, upgrades, struck } = this.stage.model
    const commit = commits.find(
      ({ index, word }) =>
        index > position && (includeFailed || (word !== undefined && !struck.has(index))),
    )
    const upgrade = upgrades.find(({ index }) => index > position)
    return Math.min(commit?.index ?? Infinity, upgrade?.index ?? Infinity)
  }

  /** A projection of one part, with the reducer of that part alone. */
  #followPart(at: Running): void {
    const { stage, states } = this
    const { rules, release } = stage.world
    const part = release < NOTES_SINCE ? 'ledger' : stage.chance.pick(PARTS)
    const machine = combinedBooks(soundCode(rules, release))
    const reducer = machine.parts[part]
    let words = reducer.initial
    const project = (event: FollowEvent<Words, Order>): void => {
      if (event.type === 'reset') words = event.state
      else if (!event.command.isInvalid)
        [words] = reducer.apply(words, event.command, contextOf(event))
      states.check(
        at.id,
        'the projection of a part',
        { [part]: textOf(words) },
        { at: event.index },
      )
    }
    const feed$ = partsOf(at.node, machine)[part].follow()
    keepRunning(stage, at, feed$.pipe(tap(project)))
  }

  #watchCommits(at: Running): void {
    const startTerm = at.server.disk.image.term
    const checked$ = at.node.commits$.pipe(
      tap(({ index, term, isReplay }) =>
        this.stage.demand(
          isReplay === true || term >= startTerm,
          'commits are marked',
          () => `${at.id} shows the old entry ${index} as new`,
        ),
      ),
    )
    keepRunning(this.stage, at, checked$)
  }

  #watch(at: Running): void {
    const { stage } = this
    const { id, node } = at
    const { tables } = stage.world.rules
    const usesQuery = stage.world.rules.isDurable || stage.chance.is(0.5)
    const text$ = usesQuery
      ? node.liveQuery(['ledger', null])
      : node
          .select(({ ledger }) => ledger as WordTable | undefined)
          .pipe(tables?.view ?? map((words) => textOf(words)))
    let atLeast = stage.model.base
    const show = (ledger: string): void => {
      this.states.served(id, 'the live view', { ledger }, { atLeast })
      stage.demand(
        stage.statusOf(id)?.isCaughtUp !== false,
        'live view is current',
        () => `${id} shows "${ledger}" before it has caught up`,
      )
      this.#views.set(id, ledger)
      atLeast = Math.max(atLeast, lastIndexIn(ledger))
      throwSometimes(stage)
    }
    this.#views.delete(id)
    keepRunning(stage, at, text$.pipe(tap(show)))
  }
}
