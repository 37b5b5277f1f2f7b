import type { TokenSource } from './tokenSource.ts'

type TokenFunction = Exclude<TokenSource, string>

/** The time between two calls of `reconnect()`. All its tokens and cookies count as those of one user. */
export interface LoginPeriod {
  isAsked?: true
  /** The latest result of the function `token`. */
  token?: unknown
}

/** Knows to which login a command or a connection belongs. */
export class LoginPeriods {
  current: LoginPeriod = {}
  /** Takes the place of the function `token`, and notes its results. */
  readonly ask: TokenFunction | undefined

  constructor(source: TokenSource | undefined) {
    this.ask = typeof source === 'function' ? () => this.#note(source) : undefined
  }

  /** The period of a new command. It may end before it has a connection, so its token is asked for now. */
  ofCommand(): LoginPeriod {
    const period = this.current
    // The next connection reports a function that fails.
    if (!period.isAsked) new Promise((resolve) => resolve(this.ask?.())).catch(() => undefined)
    period.isAsked = true
    return period
  }

  #note(source: TokenFunction): ReturnType<TokenFunction> {
    const period = this.current
    period.isAsked = true
    const note = (token: string | null | undefined) => {
      // A token that comes after the next `reconnect()` may be that of the next user.
      if (period === this.current) period.token = token
      return token
    }
    const token = source()
    return typeof token === 'string' ? note(token) : Promise.resolve(token).then(note)
  }
}
