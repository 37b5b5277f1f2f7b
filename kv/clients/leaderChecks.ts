import {
  catchError,
  EMPTY,
  endWith,
  filter,
  firstValueFrom,
  map,
  merge,
  of,
  tap,
  timeout,
  type Observable,
} from 'rxjs'
import { NotLeader, Timeout, type Leader, type RaftError } from 'rxraft'
import { type Limits, OverLimit } from '../limits/limits.ts'
import { answerFollowers, askLeader, type Restrictions } from './restrictions.ts'
import type { StoreNode } from '../store/types.ts'

/** Milliseconds after which a follower with commands asks again. A server near its limit measures as often. */
const REFRESH_AGE = 50
/** Milliseconds after which commands wait for a new reply. */
const MAX_AGE = 150
/** Milliseconds for a reply: less than a check may take. */
const REPLY_TIMEOUT = 3000

export type Refusal = RaftError | undefined
/** The promise never rejects. */
export type Decision = Refusal | Promise<Refusal>

/** Goes on at once unless the decision is a promise, which would cost each command of the leader a turn. */
export const afterDecision = <T>(decision: Decision, next: (refusal: Refusal) => T) =>
  (decision instanceof Promise ? decision.then(next) : next(decision)) as T | Promise<Awaited<T>>

interface CheckParts {
  readonly node: StoreNode
  readonly limits: Pick<Limits, 'refusal'> | undefined
}

/** What this server knows of the current leader. */
interface Contact {
  readonly leader: Leader
  latest?: { readonly restrictions: Restrictions; readonly at: number }
  reply?: Promise<Restrictions | RaftError> | undefined
}

/**
 * The check that needs to hear all members, as only the leader does. The leader does not check forwarded commands, so a
 * follower asks it first. All commands of a moment share one question.
 */
export class LeaderChecks {
  #contact: Contact | undefined

  constructor(private readonly parts: CheckParts) {}

  /** Follows the leader, and replies to followers, while it is subscribed to. */
  run(): Observable<unknown> {
    const { node, limits } = this.parts
    const own = (): Restrictions | undefined =>
      this.#leads ? { space: limits?.refusal()?.message } : undefined
    return merge(
      node.leader$.pipe(tap((leader) => (this.#contact = leader && { leader }))),
      answerFollowers(node, own),
    ).pipe(catchError(() => EMPTY))
  }

  /** Refuses a command that needs more space while any server is full. */
  space(): Decision {
    if (this.#leads) return this.parts.limits?.refusal()
    return this.#byLeader(({ space }) => (space === undefined ? undefined : new OverLimit(space)))
  }

  get #leads(): boolean {
    return this.#contact?.leader.id === this.parts.node.id
  }

  #byLeader(decide: (restrictions: Restrictions) => Refusal): Decision {
    const contact = this.#contact
    if (contact === undefined) return new NotLeader(undefined)
    const age = this.parts.node.scheduler.now() - (contact.latest?.at ?? -Infinity)
    if (age >= REFRESH_AGE)
      contact.reply ??= firstValueFrom(this.#ask(contact)).finally(
        () => (contact.reply = undefined),
      )
    if (age < MAX_AGE) return decide(contact.latest!.restrictions)
    return contact.reply!.then((reply) => (reply instanceof Error ? reply : decide(reply)))
  }

  #ask(contact: Contact): Observable<Restrictions | RaftError> {
    const { node } = this.parts
    const { scheduler } = node
    const { id } = contact.leader
    const reason = `the leader ${id} has not told ${node.id} whether the cluster has space`
    const replied$ = askLeader(node, id).pipe(
      tap((restrictions) => (contact.latest = { restrictions, at: scheduler.now() })),
    )
    const deposed$ = node.leader$.pipe(
      catchError(() => EMPTY),
      endWith(undefined),
      filter((leader) => leader?.id !== id),
      map((leader) => new NotLeader(leader?.id)),
    )
    const late = () => of(new Timeout(REPLY_TIMEOUT, 'none', reason))
    return merge(deposed$, replied$).pipe(timeout({ first: REPLY_TIMEOUT, scheduler, with: late }))
  }
}
