import {
  BadRequestException,
  Body,
  Controller,
  Delete,
  Get,
  Header,
  Headers,
  Inject,
  Post,
  Res,
} from '@nestjs/common'
import { Tokens } from './tokens.ts'

/** What Express and Fastify have in common. */
interface Response {
  header(name: string, value: string): unknown
}

/** The login is a cookie, for which the page gets short-lived tokens. */
@Controller('api/login')
export class Login {
  constructor(@Inject(Tokens) private readonly tokens: Tokens) {}

  @Post()
  logIn(@Body('user') user: unknown, @Res({ passthrough: true }) response: Response): void {
    // Check the password here.
    if (typeof user !== 'string' || !/^\P{C}{1,30}$/u.test(user))
      throw new BadRequestException('user must be a name of 1 to 30 characters')
    const login = this.tokens.sign('cookie', user)
    response.header('set-cookie', `login=${login}; HttpOnly; SameSite=Strict`)
  }

  @Get()
  @Header('cache-control', 'no-store')
  renew(@Headers('cookie') cookies = '') {
    const user = this.tokens.userOf('cookie', /(?:^|; )login=([^;]+)/.exec(cookies)?.[1])
    return user ? { user, token: this.tokens.sign('page', user) } : { user: null }
  }

  @Delete()
  @Header('set-cookie', 'login=; Max-Age=0')
  logOut(): void {}
}
