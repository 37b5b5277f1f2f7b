import { defer, map, noop, type Observable } from 'rxjs'
import type { LoginHolder } from '../../../lib/support/callLogin.ts'
import type { ConnectionLimits } from '../../net/limits.ts'
import { doubtOfTokens, UNSEEN, type Login } from './login.ts'
import { askToken, isToken, type TokenSource } from './tokenSource.ts'
import type { ReadToken } from './userOf.ts'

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
  /** The token that a command has asked for. The next connection shows it, because the function may give each only once. */
  #unshown: Promise<Awaited<ReturnType<TokenFunction>>> | undefined
  /** The login of the commands that are made before the first token of the period, unless a call is about to fill it in. */
  #blank: Login | undefined
  #isAsked = false
  #answersAtOnce = false

  constructor(
    private readonly source: TokenSource | undefined,
    private readonly readToken: ReadToken,
    private readonly limits: Pick<ConnectionLimits, 'connectTimeout' | 'scheduler'>,
  ) {
    this.#present = this.#blank = this.#first()
  }

  get canRenew(): boolean {
    return typeof this.source === 'function'
  }

  /** Begins a period: with this login, or with the one that the function gives next. */
  begin(login?: Login): void {
    this.#present = login ? { ...login } : this.#first()
    this.#blank = login ? undefined : this.#present
    this.#latest = this.#unshown = undefined
    this.#user = login?.user
    this.#isAsked = login !== undefined
  }

  /** Emits the login for one connection. Errors with `ConnectionFailure`. */
  ask(): Observable<Login> {
    const { source } = this
    return defer(() => {
      const { period } = this.#present
      const unshown = this.#unshown
      this.#unshown = undefined
      const noting = typeof source === 'function' ? () => unshown ?? this.#call(source) : source
      return askToken(noting, this.limits).pipe(map((token) => this.#loginOf(token, period)))
    })
  }

  /** Returns the login of a connection that has opened. If its period has ended meanwhile, it may have either cookie. */
  opened(login: Login): Login {
    if (login.period !== this.#present.period) return { ...login, period: undefined }
    // The commands so far belong to the cookies of the first connection.
    if (doubtOfTokens(this.#present, login) === undefined) this.#present.proof ??= login.proof
    if (!this.canRenew || (login.user ?? this.#user) === this.#user) this.#present = { ...login }
    return login
  }

  /** No server can be reached, or all refuse. The next attempt may come so late that it has the cookie of another user. */
  missed(): void {
    const present = this.#present
    const needsNoCookies = this.canRenew && (this.#latest === undefined || present.isNamed === true)
    if (present.proof !== undefined || needsNoCookies) return
    this.#present = { ...present }
    present.proof = UNSEEN
  }

  /**
   * The login of a new command: that of the connection `inUse`, unless it is being replaced. A client that is refused has
   * none to keep, and its next user may have logged in.
   */
  ofCommand(inUse: Login | undefined, isRefused: boolean, holder?: LoginHolder): Login {
    const { source } = this
    const { period, user } = this.#present
    if (inUse !== undefined && inUse.period === period && inUse.user === user) this.#present = inUse
    // A period may end before it has a connection. A late token says nothing about the user at this moment.
    const mustAsk = !this.#isAsked || (isRefused && this.#answersAtOnce)
    // The next connection reports a function that fails.
    if (mustAsk && typeof source === 'function') {
      this.#unshown = new Promise((resolve) => resolve(this.#call(source)))
      this.#unshown.catch(noop)
    }
    if (holder !== undefined) {
      this.holders.add(holder)
      holder.add(() => this.holders.delete(holder))
    }
    const latest = isRefused ? this.#latest : undefined
    return latest !== undefined && latest.token !== this.#present.token ? latest : this.#present
  }

  #first(): Login {
    return this.#loginOf(typeof this.source === 'string' ? this.source : undefined, {})
  }

  #loginOf(token: string | undefined, period: Login['period']): Login {
    return { period, isConstant: !this.canRenew, ...(token !== undefined && this.readToken(token)) }
  }

  #call(source: TokenFunction): ReturnType<TokenFunction> {
    const { period } = this.#present
    const blank = this.#blank
    this.#blank = undefined
    this.#isAsked = true
    const note = (token: string | null | undefined) => {
      // A token that comes after the next `reconnect()` may be that of the next user.
      if (period === this.#present.period && (!token || isToken(token)))
        this.#note(this.#loginOf(token || undefined, period), blank)
      return token
    }
    const fail = (error: unknown): never => {
      if (period === this.#present.period) this.#blank ??= blank
      throw error
    }
    try {
      const token = source()
      this.#answersAtOnce = typeof token === 'string' || !token
      return typeof token === 'string' || !token
        ? note(token)
        : Promise.resolve(token).then(note, fail)
    } catch (error) {
      return fail(error)
    }
  }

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
