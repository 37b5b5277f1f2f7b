// A store for express-session. See docs/guide/recipes.md#login-sessions-with-express-session.
import session, { type SessionData } from 'express-session'
import { filter, switchMap, take, type Observable } from 'rxjs'
import { rowsOf } from 'rxraft/table'
import type { Expiring } from './expiring.ts'

type Done<T = void> = (error: unknown, result?: T) => void

/** A cookie without `maxAge` has no end, but its row needs one. */
function ttlOf({ cookie }: SessionData): number {
  if (cookie.expires) return new Date(cookie.expires).getTime() - Date.now()
  return typeof cookie.originalMaxAge === 'number' ? cookie.originalMaxAge : 86_400_000
}

/** What a renewal leaves alone. express-session can lose a millisecond of `originalMaxAge`. */
function settingsOf({ cookie }: SessionData): string {
  const seconds = Math.round(Number(cookie.originalMaxAge) / 1000)
  const plain = JSON.parse(JSON.stringify(cookie)) as object
  return JSON.stringify({ ...plain, expires: null, originalMaxAge: seconds })
}

/** express-session changes what it gets, so the row is a text and each request parses a copy. */
function sessionOf(row: { value: unknown; until: number }): SessionData {
  const data = JSON.parse(row.value as string) as SessionData
  // A renewal moves the end of the row, and leaves its text.
  if (data.cookie.expires) Object.assign(data.cookie, { expires: new Date(row.until).toJSON() })
  return data
}

const settle = <T>(work: Promise<T>, done?: Done<T>): void =>
  void work.then(
    (result) => done?.(null, result),
    (error: unknown) => done?.(error),
  )

export class SessionStore extends session.Store {
  readonly #rows: Expiring
  readonly #changes
  /** The id under which an object was loaded or saved. */
  readonly #ids = new WeakMap<object, string>()

  constructor(rows: Expiring) {
    super()
    this.#rows = rows
    this.#changes = rowsOf(rows.state$)
  }

  get(id: string, done: Done<SessionData | null>): void {
    settle(this.#load(id), done)
  }

  override createSession(...call: Parameters<session.Store['createSession']>) {
    const loaded = super.createSession(...call)
    this.#ids.set(loaded, loaded.id)
    return loaded
  }

  set(id: string, data: SessionData, done?: Done<unknown>): void {
    settle(this.#save(id, data), done)
  }

  /** Emits `destroy` on this replica, at a logout and at `regenerate`. */
  destroy(id: string, done?: Done<unknown>): void {
    const deleted = this.#rows.apply({ type: 'delete', key: ['session', id] })
    settle(
      deleted.then(() => this.emit('destroy', id)),
      done,
    )
  }

  override touch(id: string, data: SessionData, done?: Done<unknown>): void {
    settle(this.#renew(id, data), done)
  }

  /** False for the empty session of a guest. */
  isStored(data: object): boolean {
    return this.#ids.has(data)
  }

  /** Emits when this replica has no row for the session. */
  whenGone(id: string): Observable<unknown> {
    return this.#changes.row(['session', id]).pipe(
      // The table that all subscribers share can be a moment older than this one.
      switchMap(() => this.#rows.state$.pipe(take(1))),
      filter((table) => !table.has(['session', id])),
    )
  }

  async #load(id: string): Promise<SessionData | null> {
    const row = await this.#rows.read({ type: 'get', key: ['session', id], now: Date.now() })
    return row ? sessionOf(row) : null
  }

  async #save(id: string, data: SessionData): Promise<void> {
    const value = JSON.stringify(data)
    // A request that began before a logout must not bring its session back.
    const type = this.#ids.get(data) === id ? 'touch' : 'set'
    await this.#rows.apply({ type, key: ['session', id], value, ttl: ttlOf(data) })
    this.#ids.set(data, id)
  }

  /** Every request touches its session. Only one in a tenth of the `ttl` costs a commit. */
  async #renew(id: string, data: SessionData): Promise<void> {
    const [key, now, ttl] = [['session', id], Date.now(), ttlOf(data)]
    const row = await this.#rows.read({ type: 'get', key, now }, { consistency: 'stale' })
    if (row && settingsOf(sessionOf(row)) !== settingsOf(data)) {
      // A change of the cookie alone, as for "remember me", comes as a touch.
      const value = JSON.stringify({ ...(await this.#load(id)), cookie: data.cookie })
      await this.#rows.apply({ type: 'touch', key, ttl, value })
    } else if (!row || row.until - now < 0.9 * ttl)
      await this.#rows.apply({ type: 'touch', key, ttl })
  }
}
