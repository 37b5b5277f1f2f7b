import type { Login, Proof, User } from './steps.ts'

/** What the page has stored, and which logins the servers accept. Ann is logged in first. */
export class Logins {
  readonly #valid = new Map<number, User>([[0, 'ann']])
  #stored = 0
  #signatures = 0

  constructor(private readonly proof: Proof) {}

  change({ user, endsFormer }: Login): void {
    if (endsFormer) this.#valid.clear()
    this.#stored++
    if (user !== 'nobody') this.#valid.set(this.#stored, user)
  }

  /** A token or a cookie. It ends with the number of its login. */
  present(): string | undefined {
    const sub = this.#valid.get(this.#stored)
    if (sub === undefined) return undefined
    if (!this.proof.endsWith('JWT')) return `login-${this.#stored}`
    const jti = this.proof === 'fresh JWT' ? this.#signatures++ : 0
    const parts = [{ alg: 'none' }, { iss: 'shop', sub, jti }].map((part) =>
      Buffer.from(JSON.stringify(part)).toString('base64url'),
    )
    return `${parts.join('.')}.login-${this.#stored}`
  }

  userOf(shown: string | undefined): User | undefined {
    return this.#valid.get(Number(shown?.split('login-')[1]))
  }
}
