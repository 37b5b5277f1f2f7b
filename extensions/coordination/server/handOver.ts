import { asapScheduler } from 'rxjs'
import type { Offer, Takers } from '../client/takers.ts'
import { isForPart, type Command, type Result } from '../protocol.ts'

/** A wrong forecast costs a command. So a kind of command must add its job in four cases out of five. */
const MISS = 4
const [MIN_SCORE, MAX_SCORE] = [-8, 8]
/** A program may put an id into each `type`. */
const MAX_KINDS = 256

interface Habit {
  /** Those of the latest command that added any job. */
  queues: readonly string[]
  score: number
}

interface Applied {
  readonly command: unknown
  readonly nested?: readonly { readonly command: unknown }[]
}

/**
 * Lets a waiting worker of this server ask directly behind a command that will call `enqueue`, so that both share one
 * commit. Only `apply` knows that for sure, so this goes by what the earlier commands of the same `type` have done.
 */
export class HandOver {
  readonly #habits = new Map<string, Habit>()
  /** By the queue, until a command has added a job to it. */
  readonly #offers = new Map<string, Offer>()
  readonly #expected = new Set<string>()

  constructor(private readonly takers: Takers) {}

  /** Learns from a command of any server, also from one that has failed. */
  onApplied({ command, nested }: Applied): void {
    if ((nested === undefined && this.#habits.size === 0) || isForPart(command)) return
    const kind = kindOf(command)
    const habit = this.#habits.get(kind)
    const queues = nested?.flatMap(queueOfReadyJob) ?? []
    if (habit === undefined) {
      if (queues.length > 0 && this.#habits.size < MAX_KINDS)
        this.#habits.set(kind, { queues, score: 1 })
    } else if (queues.length === 0) habit.score = Math.max(MIN_SCORE, habit.score - MISS)
    else {
      const isAsExpected = habit.queues.every((queue) => queues.includes(queue))
      const score = habit.score + (isAsExpected ? 1 : -MISS)
      habit.score = Math.max(MIN_SCORE, Math.min(MAX_SCORE, score))
      habit.queues = queues
    }
  }

  /** A command of this server is about to join the batch of its turn. */
  onProposal(command: unknown): void {
    if (this.#habits.size === 0 || isForPart(command)) return
    const habit = this.#habits.get(kindOf(command))
    if (habit === undefined || habit.score <= 0) return
    if (this.#expected.size === 0) asapScheduler.schedule(() => this.#offerAll())
    for (const queue of habit.queues) this.#expected.add(queue)
  }

  /** Returns the token for the wake-up of a job that `enqueue` has added, if a worker has asked ahead. */
  onEnqueued({ name }: Command<'add'>, { value }: Result<'add'>): string | undefined {
    const offer = this.#offers.get(name)
    if (offer === undefined) return undefined
    this.#offers.delete(name)
    offer.jobId = value[0]
    return offer.token
  }

  #offerAll(): void {
    const queues = [...this.#expected]
    this.#expected.clear()
    for (const queue of queues) {
      const offer = this.takers.offer(queue)
      if (offer === undefined) continue
      this.#offers.set(queue, offer)
      offer.taker.askAhead(offer)
    }
  }
}

/** All commands without a `type` are of one kind, in each part of `combine`. */
function kindOf(command: unknown): string {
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
