import { defer, map, noop, type Observable } from 'rxjs'
import type { LoginHolder } from '../../../lib/support/callLogin.ts'
import type { ConnectionLimits } from '../../net/limits.ts'
import type { Login } from './login.ts'
import { askToken, isToken, type TokenSource } from './tokenSource.ts'

type TokenFunction = Exclude<TokenSource, string>

/** Asks the application for its tokens, and knows the present login. */
export class Logins {
  /** Called when the function `token` gives the token of another user. */
  onOtherUser: (login: Login) => void = noop
  readonly holders = new Set<LoginHolder>()
  /** The login of new commands. An attempt to connect that fails does not change it. */
  #present: Login
  /** The latest result of the function `token` in this period. */
  #latest: Login | undefined
  /** The latest user of this period, also after a logout. */
  #user: string | undefined
  #isAsked = false
  #answersAtOnce = false

  constructor(
    private readonly source: TokenSource | undefined,
    private readonly userOf: (token: string) => string | undefined,
    private readonly limits: Pick<ConnectionLimits, 'connectTimeout' | 'scheduler'>,
  ) {
    this.#present = this.#blank()
  }

  get canRenew(): boolean {
    return typeof this.source === 'function'
  }

  /** Begins a period: with this login, or with the one that the function gives next. */
  begin(login?: Login): void {
    this.#present = login ? { ...login } : this.#blank()
    this.#latest = undefined
    this.#user = login?.user
    this.#isAsked = login !== undefined
  }

  /** Emits the login for one connection. Errors with `ConnectionFailure`. */
  ask(): Observable<Login> {
    const { source } = this
    return defer(() => {
      const { period } = this.#present
      const noting = typeof source === 'function' ? () => this.#call(source) : source
      return askToken(noting, this.limits).pipe(map((token) => this.#loginOf(token, period)))
    })
  }

  /** Returns the login of a connection that has opened. If its period has ended meanwhile, it may have either cookie. */
  opened(login: Login): Login {
    if (login.period !== this.#present.period) return { ...login, period: undefined }
    if (this.canRenew && (login.user ?? this.#user) === this.#user) this.#present = { ...login }
    return login
  }

  /** The login of a new command. A client that is refused has none to keep, and its next user may have logged in. */
  ofCommand(isRefused: boolean, holder?: LoginHolder): Login {
    const { source } = this
    // A period may end before it has a connection. A late token says nothing about the user at this moment.
    const mustAsk = !this.#isAsked || (isRefused && this.#answersAtOnce && this.#user !== undefined)
    // The next connection reports a function that fails.
    if (mustAsk && typeof source === 'function')
      new Promise((resolve) => resolve(this.#call(source))).catch(noop)
    if (holder !== undefined) {
      this.holders.add(holder)
      holder.add(() => this.holders.delete(holder))
    }
    return (isRefused && this.#latest) || this.#present
  }

  /** A token that never changes proves no user by that, because a cookie may carry the login. */
  #blank(): Login {
    const { source } = this
    return { period: {}, user: typeof source === 'string' ? this.userOf(source) : undefined }
  }

  #loginOf(token: string | undefined, period: Login['period']): Login {
    return { period, token, user: token === undefined ? undefined : this.userOf(token) }
  }

  #call(source: TokenFunction): ReturnType<TokenFunction> {
    const { period } = this.#present
    const blank = this.#isAsked ? undefined : this.#present
    this.#isAsked = true
    const note = (token: string | null | undefined) => {
      // A token that comes after the next `reconnect()` may be that of the next user.
      if (period === this.#present.period && (!token || isToken(token)))
        this.#note(this.#loginOf(token || undefined, period), blank)
      return token
    }
    const token = source()
    this.#answersAtOnce = typeof token === 'string' || !token
    return typeof token === 'string' || !token ? note(token) : Promise.resolve(token).then(note)
  }

  /** `blank` is the login of the commands that were made before the first token of the period. */
  #note(login: Login, blank: Login | undefined): void {
    if (blank !== undefined) Object.assign(blank, login)
    const former = this.#user
    this.#latest = login
    this.#user = login.user ?? former
    if (former === undefined || former === this.#user) return
    this.#present = login
    this.onOtherUser(login)
  }
}
