import { createHmac, randomUUID, timingSafeEqual } from 'node:crypto'
import { Injectable } from '@nestjs/common'

const { LOGIN_SECRET, TOKEN_SECONDS = 60 } = process.env
const SECONDS = { cookie: 86_400, page: Number(TOKEN_SECONDS) }
type Purpose = keyof typeof SECONDS

/** Signs a user's name for a while. Your own login, such as a `JwtService`, goes here. */
@Injectable()
export class Tokens {
  private readonly secret = LOGIN_SECRET || randomUUID()

  sign(purpose: Purpose, user: string, until = Date.now() + SECONDS[purpose] * 1000): string {
    const claim = `${Buffer.from(user).toString('base64url')}.${until}`
    return `${claim}.${createHmac('sha256', this.secret).update(`${purpose}.${claim}`).digest('hex')}`
  }

  userOf(purpose: Purpose, token = ''): string | undefined {
    const [name = '', until] = token.split('.')
    const user = Buffer.from(name, 'base64url').toString()
    const given = Buffer.from(token)
    const right = Buffer.from(this.sign(purpose, user, Number(until)))
    const isSigned = given.length === right.length && timingSafeEqual(given, right)
    return isSigned && Date.now() < Number(until) ? user : undefined
  }
}
