import {
  catchError,
  concatMap,
  first,
  from,
  map,
  Observable,
  of,
  retry,
  throwError,
  type SchedulerLike,
} from 'rxjs'
import { CommandFailed, messageOf, Timeout } from '../../../lib/errors.ts'
import { codeOf } from '../../../lib/errors/raftError.ts'
import type { Millis } from '../../../lib/types.ts'
import type { Codec } from '../../codec.ts'
import {
  findRule,
  isPending,
  type CommandRule,
  type CommandRules,
  type Ruled,
} from '../../support/commandRules.ts'
import type { Deadlines } from '../../support/deadlines.ts'
import type { RaftNode } from '../../types/node.ts'
import type { StartState } from '../failUnlessStarted.ts'
import { WaitingCommands, type WaitingLimits } from './waitingCommands.ts'

export interface AdmissionContext<C> {
  readonly core: StartState & {
    readonly deadlines: Deadlines
    readonly steps$: Observable<unknown>
    readonly drain$: Observable<void>
    readonly ending$: Observable<void>
  }
  readonly driver: { version(): number }
  readonly settings: WaitingLimits & {
    readonly codec: Codec<C>
    readonly proposeTimeout: Millis
    readonly turnScheduler: SchedulerLike
  }
}

/** A command that cannot go on at once. Subscribe at once, because that takes its place in the order. */
export class Delayed<C> {
  constructor(readonly command$: Observable<C>) {}
}

/** Decides which commands of a defined machine enter the log, and in what form. */
export class Admission<C> {
  readonly waiting: WaitingCommands

  constructor(
    private readonly machine: object & Ruled,
    private readonly context: AdmissionContext<C>,
    private readonly node: Pick<RaftNode<never, never>, 'readIndex'>,
  ) {
    this.waiting = new WaitingCommands(context.settings)
    context.core.ending$.subscribe(() => this.waiting.stop())
  }

  get isNeeded(): boolean {
    return this.machine.commandRules !== undefined
  }

  /**
   * Returns the command for the log, unless it must wait or is refused. Never throws.
   *
   * @param schemaTimeout For a call without a timeout of its own.
   * @param bytes The size of a command from another process.
   */
  admit(command: C, schemaTimeout: Millis = Infinity, bytes = 0): C | Delayed<C> {
    const { waiting } = this
    try {
      if (!waiting.isEmpty) waiting.checkRoom()
      const checked = this.#check(command, schemaTimeout)
      if (checked instanceof Delayed) return new Delayed(waiting.inTurn(checked.command$, bytes))
      return waiting.isEmpty ? checked : new Delayed(waiting.inTurn(of(this.#copy(checked)), bytes))
    } catch (error) {
      return new Delayed(throwError(() => error))
    }
  }

  #check(command: C, schemaTimeout: Millis): C | Delayed<C> {
    const rules = this.machine.commandRules
    if (rules === undefined) return command
    if (rules === 'unknown')
      return new Delayed(this.#checkWhenOpen(this.#copy(command), schemaTimeout))
    const rule = ruleOf(rules, command)
    if (rule === undefined || (rule.since === 0 && rule.validate === undefined)) return command
    const valid = validate(rule, command) as C | PromiseLike<C>
    if (rule.validate === undefined || !isPending(valid)) return this.#inForce(rule, valid as C)
    const answer = Promise.resolve(valid)
    // A caller that has aborted never subscribes.
    answer.catch(() => undefined)
    const checked$ = withDeadline(from(answer), this.context.core.deadlines, schemaTimeout).pipe(
      catchError((error: unknown) => throwError(() => refusalOfSchema(rule, error))),
      concatMap((checked) => asStream(this.#inForce(rule, this.#copy(checked)))),
    )
    return new Delayed(checked$)
  }

  #checkWhenOpen(command: C, schemaTimeout: Millis): Observable<C> {
    return this.context.core.steps$.pipe(
      first(() => this.machine.commandRules !== 'unknown'),
      concatMap(() => asStream(this.#check(command, schemaTimeout))),
    )
  }

  /** This server may be behind, so only a read shows that a version is not in force. */
  #inForce({ type, since }: CommandRule, command: C): C | Delayed<C> {
    const { core, driver } = this.context
    if (since === 0 || since <= driver.version()) return command
    const copy = this.#copy(command)
    const delay = (error: unknown) =>
      codeOf(error) === 'overloaded' ? core.drain$ : throwError(() => error)
    const inForce$ = this.node.readIndex({ timeout: Infinity }).pipe(
      retry({ delay }),
      map(() => {
        if (since <= driver.version()) return copy
        throw refusal(
          new TypeError(
            `there is no command "${type}" before version ${since}, and the cluster has version ${driver.version()}: deploy it on all servers, and upgrade`,
          ),
        )
      }),
    )
    return new Delayed(inForce$)
  }

  /** The caller may change its command once the call has returned. */
  #copy(command: C): C {
    const { codec } = this.context.settings
    return codec.decode(new Uint8Array(codec.encode(command)))
  }
}

const refusal = (cause: unknown): CommandFailed => new CommandFailed(0, cause)

/** An unknown command stays out of the log too: there a newer server could apply it without its schema. */
function ruleOf(rules: CommandRules, command: unknown): CommandRule | undefined {
  try {
    return findRule(rules, command)
  } catch (error) {
    throw refusal(error)
  }
}

function validate(rule: CommandRule, command: unknown): unknown {
  try {
    return rule.validate === undefined ? command : rule.validate(command)
  } catch (error) {
    throw refusalOfSchema(rule, error)
  }
}

const refusalOfSchema = ({ type }: CommandRule, error: unknown): Error =>
  codeOf(error) === 'invalid-command'
    ? (error as Error)
    : refusal(new Error(`the schema of "${type}" failed: ${messageOf(error)}`, { cause: error }))

const asStream = <C>(checked: C | Delayed<C>): Observable<C> =>
  checked instanceof Delayed ? checked.command$ : of(checked)

/** Errors with `Timeout` unless the source ends in time. */
export const withDeadline = <T>(
  source$: Observable<T>,
  deadlines: Deadlines,
  ms: Millis,
): Observable<T> =>
  new Observable((subscriber) => {
    source$.subscribe(subscriber)
    if (subscriber.closed) return undefined
    return deadlines.set(ms, { onDeadline: () => subscriber.error(new Timeout(ms, 'none')) })
  })
