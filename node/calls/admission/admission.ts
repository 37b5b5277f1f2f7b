import { catchError, concatMap, first, from, map, Observable, of, retry, throwError } from 'rxjs'
import type { SchedulerLike } from 'rxjs'
import { awaitsLists } from '../../../lib/protocol/comparison/commandLists.ts'
import { CommandFailed, messageOf, Timeout } from '../../../lib/protocol/errors.ts'
import { codeOf } from '../../../lib/protocol/errors/raftError.ts'
import { leaderOf, type State } from '../../../lib/protocol/state.ts'
import type { Millis } from '../../../lib/protocol/types.ts'
import { isDefaultCodec, type Codec } from '../../../lib/codec.ts'
import { COMMAND, fix } from '../../../lib/codec/request.ts'
import { forNewCommands, withinHeap } from '../../../lib/codec/heap.ts'
import { checkMemory, memoryOfValue } from '../../../lib/codec/memory.ts'
import { copyState } from '../../../lib/support/copyState.ts'
import { findLack } from '../../../lib/protocol/support/findLack.ts'
import { findRule, isPending, latePart, PASSAGE } from '../../../lib/support/commandRules.ts'
import type {
  CommandRule,
  CommandRules,
  Passage,
  Retrying,
  Ruled,
} from '../../../lib/support/commandRules.ts'
import type { Deadlines } from '../../../lib/support/deadlines.ts'
import type { Growing } from '../../../lib/support/growth.ts'
import type { Awaitable } from '../../../lib/types/durableMachine.ts'
import type { RaftNode } from '../../../lib/types/node.ts'
import { failUnlessStarted, type StartState } from '../failUnlessStarted.ts'
import { SpaceCheck, type SpaceContext } from './spaceCheck.ts'
import { WaitingCommands, type WaitingLimits } from './waitingCommands.ts'

interface AdmissionContext<C> extends Pick<RaftNode<never, never>, 'readIndex'> {
  readonly dispatcher: StartState &
    SpaceContext['dispatcher'] & {
      readonly deadlines: Deadlines
      readonly steps$: Observable<unknown>
      readonly drain$: Observable<void>
      readonly ending$: Observable<void>
      readonly failure?: ErrorOptions | undefined
    }
  readonly driver: { version(): number }
  readonly memory: SpaceContext['memory']
  readonly settings: WaitingLimits & {
    readonly codec: Codec<C>
    readonly scheduler: SchedulerLike
    readonly turnScheduler: SchedulerLike
  }
}

/** A command that cannot go on at once. Subscribe at once, because that takes its place in the order. */
export class Delayed<C> {
  constructor(readonly command$: Observable<C>) {}
}

/** The gate of all commands: decides which enter the log, when, and in what form. */
export class Admission<C> {
  readonly waiting: WaitingCommands
  /** A machine that nothing can fill has none, and pays nothing. */
  readonly #space: SpaceCheck | undefined
  /** For each schema that has answered, whether it has always done so at once. */
  readonly #isPrompt = new Map<CommandRule, boolean>()

  constructor(
    private readonly machine: object & Ruled & Growing,
    private readonly context: AdmissionContext<C>,
  ) {
    this.waiting = new WaitingCommands(context.settings)
    const { growth, commandRules } = machine
    if (growth !== undefined || commandRules === 'unknown' || context.memory.data.declares)
      this.#space = new SpaceCheck(context)
    context.dispatcher.ending$.subscribe(() => this.waiting.stop(context.dispatcher.failure))
  }

  /** Returns the command for the log, unless it must wait or is refused. Never throws. */
  admit(
    command: C,
    awaitsLeader: boolean,
    caller?: object,
    schemaTimeout?: Millis,
    bytes?: number,
  ): C | Delayed<C> {
    const { waiting, machine } = this
    const hasNoChecks = machine.commandRules === undefined && machine.growth === undefined
    if (hasNoChecks && waiting.isEmpty) return command
    const fresh: Passage<C> = { schemaTimeout, bytes }
    const passage =
      caller && PASSAGE in caller ? ((caller as Retrying<C>)[PASSAGE] ??= fresh) : fresh
    try {
      if (!waiting.isEmpty) waiting.checkRoom()
      const checked = this.#checkPeers(this.#check(command, passage), passage, awaitsLeader)
      const isNext = waiting.isEmpty && !(checked instanceof Delayed)
      if (isNext && this.#space?.check(checked) === undefined) return checked
      const held$ = checked instanceof Delayed ? checked.command$ : of(this.#copy(checked, passage))
      const inTurn$ = waiting.inTurn(held$, passage.bytes ?? 0, passage.memory || 0)
      return new Delayed(inTurn$.pipe(concatMap((valid) => this.#whenThereIsSpace(valid))))
    } catch (error) {
      return new Delayed(throwError(() => error))
    }
  }

  /** Runs in the command's turn, so that later commands wait behind it. */
  #whenThereIsSpace(command: C): Observable<C> {
    return new Observable((subscriber) => {
      const ask = (): void => {
        if (subscriber.closed) return
        try {
          const signal$ = this.#space?.check(command)
          if (signal$ === undefined) return (subscriber.next(command), subscriber.complete())
          this.waiting.holdFirst(signal$, (error) => (error ? subscriber.error(error) : ask()))
        } catch (error) {
          subscriber.error(error)
        }
      }
      ask()
    })
  }

  #check(command: C, passage: Passage<C>): C | Delayed<C> {
    const rules = this.machine.commandRules
    if (rules === undefined) return command
    if (rules === 'unknown') {
      const open$ = this.context.dispatcher.steps$.pipe(
        first(() => this.machine.commandRules !== rules),
      )
      return this.#checkAfter(open$, command, passage)
    }
    // In the log, the command of a late part would reach the main part, as it does on servers without the new one.
    const part = latePart(rules, command, this.context.driver.version())
    if (part !== undefined) return this.#checkAfter(this.#awaitPart(part), command, passage)
    const rule = ruleOf(rules, command)
    if (rule === undefined) return command
    if (rule.validate === undefined) return this.#inForce(rule, command, passage)
    if (passage.invalid !== undefined) throw passage.invalid
    const valid = (passage.valid ??= this.#validate(rule, command, passage))
    if (!isPending(valid)) return this.#inForce(rule, valid, passage)
    const { schemaTimeout = Infinity } = passage
    return new Delayed(
      withDeadline(from(valid), this.context.dispatcher.deadlines, schemaTimeout).pipe(
        catchError((error: unknown) => throwError(() => refusalOfSchema(rule, error, passage))),
        concatMap((answer) => asStream(this.#inForce(rule, this.#copy(answer, passage), passage))),
      ),
    )
  }

  /** The refusal is retryable, because it ends with the deploy. */
  #checkPeers(checked: C | Delayed<C>, passage: Passage<C>, awaitsLeader: boolean): C | Delayed<C> {
    const { dispatcher, driver } = this.context
    if (checked instanceof Delayed) {
      const again = (command: C) => asStream(this.#checkPeers(command, passage, awaitsLeader))
      return new Delayed(checked.command$.pipe(concatMap(again)))
    }
    if (this.machine.commandRules === undefined) return checked
    if (mustWait(dispatcher.state, awaitsLeader)) {
      const copy = this.#copy(checked, passage)
      const known$ = dispatcher.steps$.pipe(first(() => !mustWait(dispatcher.state, awaitsLeader)))
      return this.#checkPeers(new Delayed(known$.pipe(map(() => copy))), passage, awaitsLeader)
    }
    for (const { id, list, version } of dispatcher.state.comparison.lists.others) {
      // Older code stops at the upgrade, before it gets the command.
      const lack = version >= driver.version() && findLack(list, checked, driver.version())
      if (!lack) continue
      const message = `${id} runs code without the ${lack}: try again when all servers have it. Keep old handlers in new code`
      throw Object.assign(refusal(new TypeError(message)), { retryable: true })
    }
    return checked
  }

  #checkAfter(signal$: Observable<unknown>, command: C, passage: Passage<C>): Delayed<C> {
    const copy = this.#copy(command, passage)
    return new Delayed(signal$.pipe(concatMap(() => asStream(this.#check(copy, passage)))))
  }

  #validate(rule: CommandRule, command: C, passage: Passage<C>): Awaitable<C> {
    // A schema sees what a client or a thread would send. It visits a shared object once for each place.
    const isPlain = isDefaultCodec(this.context.settings.codec)
    const own = withinHeap(isPlain ? fixCommand : checkCommand, command) as C
    const isPrompt = isPlain || this.#isPrompt.get(rule)
    try {
      // A slow schema reads the command after the call has returned. The codec may know only the schema's output.
      const valid = rule.validate!(isPrompt ? own : copyState(own)) as Awaitable<C>
      if (!isPending(valid)) {
        if (isPrompt === undefined) this.#isPrompt.set(rule, true)
        return valid
      }
      this.#isPrompt.set(rule, false)
      passage.memory = memoryOfValue(command)
      const answer = Promise.resolve(valid)
      // A caller that has aborted never subscribes.
      answer.catch(() => undefined)
      return answer
    } catch (error) {
      throw refusalOfSchema(rule, error, passage)
    }
  }

  #inForce({ type, since }: CommandRule, command: C, passage: Passage<C>): C | Delayed<C> {
    if (since === 0 || since <= this.context.driver.version()) return command
    const copy = this.#copy(command, passage)
    return new Delayed(this.#awaitVersion(`command "${type}"`, since, false).pipe(map(() => copy)))
  }

  /** The refusal is retryable, because coordination calls its part until the upgrade has come. */
  #awaitPart([name, since]: readonly [string, number]): Observable<void> {
    const { dispatcher, settings } = this.context
    return new Observable((subscriber) => {
      failUnlessStarted(dispatcher, settings.turnScheduler, (error) => subscriber.error(error))
      return this.#awaitVersion(`part "${name}"`, since, true).subscribe(subscriber)
    })
  }

  /** This server may be behind, so only a read shows that a version is not in force. */
  #awaitVersion(what: string, since: number, retryable: boolean): Observable<void> {
    const { dispatcher, driver, readIndex } = this.context
    const delay = (error: unknown) =>
      codeOf(error) === 'overloaded' ? dispatcher.drain$ : throwError(() => error)
    return readIndex({ timeout: Infinity }).pipe(
      retry({ delay }),
      map(() => {
        if (since <= driver.version()) return
        const message = `there is no ${what} before version ${since}, and the cluster has version ${driver.version()}: deploy it on all servers, and call node.promises.upgrade()`
        throw Object.assign(refusal(new TypeError(message)), { retryable })
      }),
    )
  }

  /** The caller may change its command once the call has returned. */
  #copy(command: C, passage: Passage<C>): C {
    const codec = forNewCommands(this.context.settings.codec)
    const bytes = new Uint8Array(codec.encode(command))
    const copy = codec.decode(bytes)
    passage.bytes = bytes.length
    passage.memory = memoryOfValue(copy)
    if (passage.valid === command) passage.valid = copy
    return copy
  }
}

/** A call that waits for no leader gets its `NotLeader` at once. */
const mustWait = (state: State, awaitsLeader: boolean): boolean =>
  awaitsLists(state) && (awaitsLeader || leaderOf(state) !== undefined)

const fixCommand = (command: unknown): unknown => fix(command, COMMAND)

const checkCommand = (command: unknown): unknown => (checkMemory(command, 'command'), command)

const refusal = (cause: unknown): CommandFailed => new CommandFailed(0, cause)

/** An unknown command stays out of the log too: there a newer server could apply it without its schema. */
function ruleOf(rules: CommandRules, command: unknown): CommandRule | undefined {
  try {
    return findRule(rules, command)
  } catch (error) {
    throw refusal(error)
  }
}

/** A schema that has failed gave no answer, so a retry asks it again. */
function refusalOfSchema<C>({ type }: CommandRule, error: unknown, passage: Passage<C>): Error {
  passage.valid = undefined
  if (codeOf(error) === 'invalid-command') return (passage.invalid = error as Error)
  return refusal(new Error(`the schema of "${type}" failed: ${messageOf(error)}`, { cause: error }))
}

const asStream = <C>(checked: C | Delayed<C>): Observable<C> =>
  checked instanceof Delayed ? checked.command$ : of(checked)

/** Errors with `Timeout` unless the source ends in time. */
const withDeadline = <T>(source$: Observable<T>, deadlines: Deadlines, ms: Millis): Observable<T> =>
  new Observable((subscriber) => {
    source$.subscribe(subscriber)
    if (subscriber.closed) return undefined
    return deadlines.set(ms, { onDeadline: () => subscriber.error(new Timeout(ms, 'none')) })
  })
