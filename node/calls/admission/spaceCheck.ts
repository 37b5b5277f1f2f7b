import {
  auditTime,
  concatMap,
  defer,
  first,
  map,
  of,
  race,
  startWith,
  takeUntil,
  throwIfEmpty,
  timer,
} from 'rxjs'
import type { Observable, SchedulerLike } from 'rxjs'
import { NoSpace, Stopped } from '../../../lib/protocol/errors.ts'
import { answersStaleReads } from '../../../lib/protocol/additions/health/readiness.ts'
import { heededRooms } from '../../../lib/protocol/additions/health/heededRooms.ts'
import { roomsOfVoters } from '../../../lib/protocol/additions/health/room.ts'
import { isVoter, type State } from '../../../lib/protocol/state.ts'
import type { Millis, Room } from '../../../lib/protocol/types.ts'
import { isStateless } from '../../../lib/protocol/additions/cluster/witnesses.ts'
import { CommandWindow } from '../../memory/commandWindow.ts'
import type { DataOfMachine } from '../../memory/dataOfMachine.ts'
import { LearnedCost } from '../../memory/learnedCost.ts'
import { LAST } from '../../memory/gauge.ts'
import type { MemoryWatch, Reading } from '../../memory/memoryWatch.ts'
import { roomOf, TIGHT_BYTES } from '../../memory/reportMemory.ts'
import { whyRefused } from '../../memory/wording.ts'

export interface SpaceContext {
  readonly dispatcher: {
    readonly state: State
    readonly state$: Observable<State>
    readonly ending$: Observable<void>
    readonly hasCommands: boolean
    readonly failure?: ErrorOptions | undefined
  }
  readonly settings: { readonly scheduler: SchedulerLike; readonly refuseWhenFull?: boolean }
  readonly memory: {
    readonly data: Pick<
      DataOfMachine,
      'declares' | 'isInHeap' | 'declaredBy' | 'addedBy' | 'ownLimit'
    >
    readonly watch: Watch | undefined
  }
}

type Watch = Pick<MemoryWatch, 'latest' | 'look' | 'measure'>

/** All servers admit commands at once, and a command may add more than its estimate. */
const SHARE_OF_ROOM = 1 / 4
/** Without this much, writes would only creep up to the limit. */
const LEAST_CREDIT = 256 * 1024
/** A voter that lags does not hold up the others for longer. */
const PEER_WAIT: Millis = 500
/** A voter with less room than this may be collecting its garbage, and could not take several credits more. */
const NEARLY_FULL = { bytes: 16 * LEAST_CREDIT, wait: 5000 }

const creditOf = (room: number): number => Math.max(LEAST_CREDIT, SHARE_OF_ROOM * room)

/**
 * The gate's last check. It refuses what adds data while a voter is full whose report counts. And it lets only a share of the room pass
 * between two measurements, because a command that is in the log must run on every server, and at every restart.
 */
export class SpaceCheck {
  /** What has passed since all voters were measured. */
  #charged = 0
  #isMeasured = false
  readonly #declared = new LearnedCost()
  readonly #window = new CommandWindow()

  constructor(private readonly context: SpaceContext) {}

  /** Returns `undefined` if the command may go on, or else a signal after which to ask again. Throws `NoSpace`. */
  check(command: unknown): Observable<unknown> | undefined {
    const { dispatcher, memory } = this.context
    const { data, watch } = memory
    const declared = data.declaredBy(command)
    const bytes = declared || data.addedBy(command)
    if (bytes === 0) return undefined
    const rooms = this.#rooms()
    // Released programs add jobs while their own `full$` is true.
    const full = rooms.find(({ shortage }) => shortage && (declared > 0 || shortage !== 'reported'))
    if (full !== undefined) {
      // Only its state tells whether a schedule or a value is new.
      if (declared === 0 && !answersStaleReads(dispatcher.state))
        return this.#unlessStopped(dispatcher.state$.pipe(first(answersStaleReads)))
      throw this.#refusal(full.server, full.shortage!)
    }
    if (watch === undefined) return undefined
    // Then its own figures say nothing about the others, which would report less room than this.
    const isSpared =
      watch.latest.isOwn && !rooms.some(({ server }) => server === dispatcher.state.config.id)
    const own = isSpared
      ? { room: Math.max(TIGHT_BYTES, watch.latest.room), perEntry: 0 }
      : watch.latest
    const ofVoters = rooms.reduce((least, it) => Math.min(least, it.free), Infinity)
    const room = Math.min(ofVoters, own.room)
    const learned = declared > 0 && !isSpared ? this.#declared.each(own, creditOf(room)) : 0
    const cost = Math.max(bytes, learned, own.perEntry)
    if (!this.#isMeasured && this.#charged + cost > creditOf(room))
      return this.#unlessStopped(this.#measure(isSpared ? undefined : watch, bytes))
    if (declared > 0 && data.isInHeap && !isSpared) {
      if (this.#window.isUsedUp(watch.latest, ofVoters))
        return this.#unlessStopped(this.#chargeWindow(watch))
      this.#window.count()
    }
    this.#isMeasured = false
    this.#charged += cost
    if (declared > 0) this.#declared.count()
    return undefined
  }

  #refusal(...why: Parameters<typeof whyRefused>): Error {
    return this.context.memory.data.ownLimit?.refusal(why[0]) ?? new NoSpace(whyRefused(...why))
  }

  /** This server knows about itself before its own report is in its state. */
  #rooms(): readonly Room[] {
    const { dispatcher, memory, settings } = this.context
    const { state } = dispatcher
    const { id } = state.config
    const own = memory.watch?.latest
    const hasNews = state.isFull || own?.isFull === true || own?.isOwn === true
    if (state.rooms.length === 0 && !hasNews) return NONE
    const others = roomsOfVoters(state, settings.scheduler.now()).filter(
      ({ server, shortage }) =>
        server !== id && (settings.refuseWhenFull !== false || shortage === 'reported'),
    )
    const counts = hasNews && isVoter(state, id) && !isStateless(state)
    return heededRooms(
      state.members,
      counts ? [{ ...roomOf(own, state.isFull), server: id }, ...others] : others,
    )
  }

  #unlessStopped(signal$: Observable<unknown>): Observable<unknown> {
    const { dispatcher } = this.context
    return signal$.pipe(
      takeUntil(dispatcher.ending$),
      throwIfEmpty(() => new Stopped('none', dispatcher.failure)),
    )
  }

  #measure(watch: Watch | undefined, bytes: number): Observable<unknown> {
    return this.#settled().pipe(
      concatMap(() => this.#peersMeasured()),
      concatMap(() => watch?.measure(bytes).pipe(map((it) => this.#heed(it, bytes))) ?? of(0)),
      map(() => {
        this.#charged = 0
        this.#isMeasured = true
      }),
    )
  }

  #chargeWindow(watch: Watch): Observable<unknown> {
    return this.#settled().pipe(map(() => (this.#charged += this.#window.renew(watch.look()))))
  }

  #heed(reading: Reading, bytes: number): void {
    const { used, reserve, size, kind } = reading
    this.#declared.learn(reading)
    this.#window.renew(reading)
    if (bytes > LEAST_CREDIT && used + reserve + bytes > LAST * size)
      throw this.#refusal(this.context.dispatcher.state.config.id, kind, bytes)
  }

  /** Emits once the commands that have passed are applied. Callers get their results after the step, hence the delay. */
  #settled(): Observable<unknown> {
    const { dispatcher, settings } = this.context
    return dispatcher.state$.pipe(
      auditTime(0, settings.scheduler),
      startWith(0),
      first(() => !dispatcher.hasCommands),
    )
  }

  #peersMeasured(): Observable<unknown> {
    const { dispatcher, settings } = this.context
    return defer(() => {
      const { appliedIndex, config } = dispatcher.state
      const isKnown = ({ server, applied, free, shortage }: Room): boolean =>
        server === config.id ||
        shortage !== undefined ||
        applied >= appliedIndex ||
        creditOf(free) > 2 * this.#charged
      const known$ = dispatcher.state$.pipe(first(() => this.#rooms().every(isKnown)))
      const isAtRisk = this.#rooms().some((it) => !isKnown(it) && it.free < NEARLY_FULL.bytes)
      return race(known$, timer(isAtRisk ? NEARLY_FULL.wait : PEER_WAIT, settings.scheduler))
    })
  }
}

const NONE: readonly Room[] = []
