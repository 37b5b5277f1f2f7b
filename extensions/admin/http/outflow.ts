import type { ServerResponse } from 'node:http'
import { ResponseBudget, type Recipient } from 'rxraft/client/server'
import { concatMap, fromEvent, lastValueFrom, takeUntil, type Observable } from 'rxjs'
import { send, type HttpReply } from './replies.ts'

/** All HTTP responses of a process share its memory. */
const budget = new ResponseBudget()

/** What a response counts while it is being made. */
const RESERVED_BYTES = 4 * 1024 * 1024

/** Writes a response that may be large, within the memory that all such responses share. */
export class Outflow implements Recipient {
  #reserved = 0

  constructor(private readonly response: ServerResponse) {}

  get unsent(): number {
    const { req, writableLength } = this.response
    return req.socket.destroyed ? 0 : writableLength + this.#reserved
  }

  drop(): void {
    this.response.req.socket.destroy()
  }

  /** Whether a stream may encode more. If not, it waits for `freed$`. */
  get hasRoom(): boolean {
    return budget.hasRoom(this)
  }

  get freed$(): Observable<void> {
    return budget.freed$
  }

  /** Writes the next part of a stream. Bytes, unlike a string, leave the heap. */
  write(text: string): void {
    const bytes = Buffer.from(text)
    budget.spend(this, bytes.length)
    this.response.write(bytes)
  }

  /** Runs `begin` once there is room, unless the client has gone. Rejects with `Overloaded`. */
  async whenRoom(begin: () => void | Promise<void>): Promise<undefined> {
    const room$ = budget.waitForRoom(this).pipe(takeUntil(fromEvent(this.response, 'close')))
    const begun$ = room$.pipe(
      concatMap(async () => {
        if (!this.response.req.socket.destroyed) await begin()
      }),
    )
    await lastValueFrom(begun$, { defaultValue: undefined })
  }

  /** Makes a whole response once there is room, and sends it. */
  send(make: () => HttpReply | Promise<HttpReply>): Promise<undefined> {
    return this.whenRoom(async () => {
      const made = make()
      const reply = made instanceof Promise ? await this.#reserveFor(made) : made
      const body = typeof reply.body === 'string' ? Buffer.from(reply.body) : reply.body
      budget.spend(this, body.length)
      send(this.response, { ...reply, body })
    })
  }

  #reserveFor(made: Promise<HttpReply>): Promise<HttpReply> {
    budget.spend(this, (this.#reserved = RESERVED_BYTES))
    return made.finally(() => (this.#reserved = 0))
  }
}

/** Responds with what `make` returns. It runs only once there is memory for a large response. */
export const sendLarge = (
  response: ServerResponse,
  make: () => HttpReply | Promise<HttpReply>,
): Promise<undefined> => new Outflow(response).send(make)
