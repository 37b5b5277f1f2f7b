import type { IncomingMessage } from 'node:http'
import { map, type Observable } from 'rxjs'
import { combine, defineMachine, Overloaded, type RaftError } from 'rxraft'
import { tokenOf, type ServeWebSocketsOptions } from 'rxraft/client/websocket'
import { coordination } from 'rxraft/coordination'
import { HIDING_PLACES } from '../../../support/hidingPlaces.ts'

export type User = 'ann' | 'bob'

export const otherThan = (user: User): User => (user === 'ann' ? 'bob' : 'ann')

/** As a database without a filter, it shows everything to a request without a user. */
export const secretOf = (user: unknown): string =>
  user === 'ann' || user === 'bob' ? `secret of ${user}` : 'secret of ann, secret of bob'

/** What a page sends. Its check replaces the user, or moves it to `by`. */
export interface Sent {
  /** Tells the test which request a check has got. Checks remove it, so that equal queries share a run. */
  ticket?: number
  user?: unknown
  /** The name of a hiding place. */
  place?: string
  by?: object
  /** That of a shared value. */
  name?: unknown
}

const userIn = ({ user, place, by }: Sent): unknown =>
  by === undefined ? user : HIDING_PLACES[place!]!.find(by as never)

const reused = { text: '' }

const app = defineMachine({
  initial: 0,
  commands: {
    tick: (ticks) => [ticks + 1, null],
    open: (ticks, sent: Sent) => [ticks, secretOf(userIn(sent))],
  },
  queries: {
    text: (ticks, sent: Sent) => `${secretOf(userIn(sent))} ${ticks}`,
    // It fills the same object for every user.
    reused: (ticks, sent: Sent) =>
      Object.assign(reused, { text: `${secretOf(sent.user)} ${ticks}` }),
  },
})

/** The machine of two users with a secret each. */
export const vault = combine({ app, ...coordination }, { main: 'app' })

/** The check of a request begins, or has answered. */
type OnCheck = (ticket: number | undefined, isRunning: boolean) => void

interface World {
  readonly random: () => number
  readonly after: (ms: number, work: () => void) => void
  readonly ticks$: Observable<number>
  readonly onCheck: OnCheck
}

type Options = Partial<ServeWebSocketsOptions<unknown, unknown>>

/** Async checks that write the user of a login, with every habit that must do no harm. */
export class Logins {
  readonly loggedOut = new Set<string>()
  /** Whether some checks write the wrong user, and then refuse or take too long. */
  isFlaky = false

  constructor(private readonly world: World) {}

  get allow(): Options {
    const check = (sent: unknown, { request }: { request: IncomingMessage | undefined }) =>
      this.#check(sent, request)
    return {
      allow: {
        command: check,
        query: check,
        watch: check,
        commits: ({ request }) => this.#checkCommits(request),
      },
      watch: (topic) => this.#topic(userIn(topic as Sent)),
    }
  }

  #wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.world.after(ms, resolve))
  }

  #pause(): Promise<void> {
    return this.#wait(10 + 20 * this.world.random())
  }

  async #check(value: unknown, request?: IncomingMessage): Promise<true | string | RaftError> {
    const { random, after, onCheck } = this.world
    const sent = (Array.isArray(value) ? value[1] : value) as Sent
    const user = tokenOf(request!) as User
    const { ticket } = sent
    delete sent.ticket
    onCheck(ticket, true)
    try {
      await this.#pause()
      const luck = this.isFlaky ? random() : 1
      const isLoggedIn = !this.loggedOut.has(user)
      write(sent, luck < 0.1 ? otherThan(user) : isLoggedIn ? user : undefined)
      await (luck < 0.02 ? this.#wait(5_100) : this.#pause())
      if (luck < 0.1) return luck < 0.02 || new Overloaded('try again')
      // It has kept the object, and uses it for something else.
      after(10 + 20 * random(), () => write(sent, otherThan(user)))
      return isLoggedIn || 'log in first'
    } finally {
      onCheck(ticket, false)
    }
  }

  /** Only the commands of Ann contain a secret, and only she may read the log. */
  async #checkCommits(request?: IncomingMessage): Promise<true | string> {
    this.world.onCheck(undefined, true)
    await this.#pause()
    this.world.onCheck(undefined, false)
    return (tokenOf(request!) === 'ann' && !this.loggedOut.has('ann')) || 'only for Ann'
  }

  #topic(user: unknown) {
    let isNew = true
    const read = (from: number) => {
      const items = isNew ? [{ index: from, item: secretOf(user) }] : []
      isNew = false
      return { items, next: from + items.length }
    }
    return { from: 1, read, grown$: this.world.ticks$.pipe(map(() => (isNew = true))) }
  }
}

function write(sent: Sent, user: User | undefined): void {
  if ('name' in sent) sent.name = user ?? 'nobody'
  else if (sent.place === undefined || user === undefined) sent.user = user
  else {
    delete sent.user
    sent.by = HIDING_PLACES[sent.place]!.hide(user)
  }
}
