// A store for express-session. See docs/guide/recipes/sessions.md.
import session, { type SessionData } from 'express-session'
import type { Expiring } from './expiring.ts'

type Done<T = void> = (error: unknown, result?: T) => void

/** A cookie without `maxAge` has no end, but its row needs one. */
const ttlOf = ({ cookie }: SessionData): number =>
  typeof cookie.originalMaxAge === 'number' ? cookie.originalMaxAge : 86_400_000

const settle = <T>(work: Promise<T>, done?: Done<T>): void =>
  void work.then(
    (result) => done?.(null, result),
    (error: unknown) => done?.(error),
  )

export class SessionStore extends session.Store {
  readonly #rows: Expiring
  readonly #stored = new WeakSet<SessionData>()

  constructor(rows: Expiring) {
    super()
    this.#rows = rows
  }

  get(id: string, done: Done<SessionData | null>): void {
    // express-session changes what it gets, so the row is a text and each request parses a copy.
    const parsed = this.#rows
      .read({ type: 'get', key: ['session', id], now: Date.now() })
      .then((row) => (row ? (JSON.parse(row.value as string) as SessionData) : null))
    settle(parsed, done)
  }

  override createSession(...call: Parameters<session.Store['createSession']>) {
    const loaded = super.createSession(...call)
    this.#stored.add(loaded)
    return loaded
  }

  set(id: string, data: SessionData, done?: Done<unknown>): void {
    settle(this.#save(id, data), done)
  }

  /** Emits `destroy`, at a logout and at `regenerate`, so that the application can end the sockets. */
  destroy(id: string, done?: Done<unknown>): void {
    const deleted = this.#rows.apply({ type: 'delete', key: ['session', id] })
    settle(
      deleted.then(() => this.emit('destroy', id)),
      done,
    )
  }

  override touch(id: string, data: SessionData, done?: Done<unknown>): void {
    settle(this.#renew(['session', id], ttlOf(data)), done)
  }

  async #save(id: string, data: SessionData): Promise<void> {
    const value = JSON.stringify(data)
    // A request that began before a logout must not bring its session back.
    const type = this.#stored.has(data) ? 'touch' : 'set'
    await this.#rows.apply({ type, key: ['session', id], value, ttl: ttlOf(data) })
    this.#stored.add(data)
  }

  /** Every request touches its session. Only one in a tenth of the `ttl` costs a commit. */
  async #renew(key: string[], ttl: number): Promise<void> {
    const now = Date.now()
    const row = await this.#rows.read({ type: 'get', key, now }, { consistency: 'stale' })
    if (!row || row.until - now < 0.9 * ttl) await this.#rows.apply({ type: 'touch', key, ttl })
  }
}
