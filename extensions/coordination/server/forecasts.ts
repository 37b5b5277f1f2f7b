import { concat, defer, Observable, Subject, type Observer } from 'rxjs'
import { isForPart, type Command, type Result } from '../protocol.ts'

/** A wrong forecast costs a command. So a kind of command must add its job in four cases out of five. */
const MISS = 4
const [MIN_SCORE, MAX_SCORE] = [-8, 8]
/** A program may put an id into each `type`. */
const MAX_KINDS = 256

interface Habit {
  /** Those of the latest command that added any job. */
  readonly queues: readonly string[]
  readonly score: number
}

interface Applied {
  readonly command: unknown
  readonly nested?: readonly { readonly command: unknown }[]
}

/** The queues to which a kind of command is expected to add a job. */
type Forecast = readonly [kind: string, queues: readonly string[]]

const expectedOf = (habit?: Habit): readonly string[] =>
  habit && habit.score > 0 ? habit.queues : []

function habitAfter(habit: Habit | undefined, queues: readonly string[]): Habit {
  if (habit === undefined) return { queues, score: 1 }
  const isAsExpected = habit.queues.every((queue) => queues.includes(queue))
  return {
    queues: queues.length > 0 ? queues : habit.queues,
    score: Math.max(MIN_SCORE, Math.min(MAX_SCORE, habit.score + (isAsExpected ? 1 : -MISS))),
  }
}

/** Only `apply` knows whether a command calls `enqueue`, so this goes by what earlier commands of the same `type` have done. */
export class Forecasts {
  readonly #habits = new Map<string, Habit>()
  readonly #change$ = new Subject<Forecast>()
  /** By the queue, until a command has added a job to it. */
  readonly #awaited = new Map<string, readonly [token: string, observer: Observer<number>]>()

  /** Begins with the present forecasts. */
  readonly change$: Observable<Forecast> = concat(
    defer(() => [...this.#habits].map(([kind, habit]): Forecast => [kind, expectedOf(habit)])),
    this.#change$,
  )

  /** Learns from a command of any server, also from one that has failed. */
  onApplied({ command, nested }: Applied): void {
    if ((nested === undefined && this.#habits.size === 0) || isForPart(command)) return
    const kind = kindOf(command)
    const habit = this.#habits.get(kind)
    const queues = nested?.flatMap(queueOfReadyJob) ?? []
    if (habit === undefined && (queues.length === 0 || this.#habits.size >= MAX_KINDS)) return
    const next = habitAfter(habit, queues)
    this.#habits.set(kind, next)
    const [had, has] = [expectedOf(habit), expectedOf(next)]
    if (had.length !== has.length || had.some((queue, i) => queue !== has[i]))
      this.#change$.next([kind, has])
  }

  /** Emits the id of the next job that `enqueue` adds to the queue, whose wake-up then has this token. */
  nextJob(queue: string, token: string): Observable<number> {
    return new Observable((subscriber) => {
      this.#awaited.get(queue)?.[1].complete()
      this.#awaited.set(queue, [token, subscriber])
      return () => this.#awaited.delete(queue)
    })
  }

  /** Returns the token for the wake-up of a job that `enqueue` has added, if a worker has asked ahead. */
  onEnqueued({ name }: Command<'add'>, { value }: Result<'add'>): string | undefined {
    const [token, observer] = this.#awaited.get(name) ?? []
    observer?.next(value[0]!)
    observer?.complete()
    return token
  }
}

/** All commands without a `type` are of one kind, in each part of `combine`. */
export function kindOf(command: unknown): string {
  const isRouted = Array.isArray(command) && typeof command[0] === 'string'
  return isRouted ? `${command[0] as string} ${typeOf(command[1])}` : typeOf(command)
}

function typeOf(command: unknown): string {
  const type = (command as { type?: unknown } | null | undefined)?.type
  return typeof type === 'string' ? type : ''
}

function queueOfReadyJob({ command }: { readonly command: unknown }): string[] {
  const inner = isForPart(command) ? (command[1] as Command) : undefined
  return inner?.type === 'add' && inner.jobs.some(({ delay }) => !delay) ? [inner.name] : []
}
