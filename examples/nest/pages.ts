import { Inject, Injectable } from '@nestjs/common'
import { tokenOf, type Caller } from 'rxraft/client/websocket'
import type { RaftWebSocketOptions } from 'rxraft/nest'
import type { machine } from './machine.ts'
import { Tokens } from './tokens.ts'

/** A page may see the seats, hold one and book it, and only in the name of its token's user. */
@Injectable()
export class Pages {
  constructor(@Inject(Tokens) private readonly tokens: Tokens) {}

  createWebSocketOptions(): RaftWebSocketOptions<typeof machine> {
    return {
      cluster: 'cinema',
      checkRequest: (request) => {
        const user = this.tokens.userOf('page', tokenOf(request))
        return user === undefined ? 'log in first' : { user }
      },
      allow: {
        query: (query, caller) =>
          'type' in query && query.type === 'seats' && this.setUser(query, caller),
        command: (command, caller) =>
          'type' in command &&
          (command.type === 'hold' || command.type === 'book') &&
          this.setUser(command, caller),
      },
    }
  }

  /** After this refusal, the page gets a new token and asks again. */
  private setUser(request: { user: string }, { token }: Caller): true | string {
    const user = this.tokens.userOf('page', token)
    if (user === undefined) return 'the token has expired'
    request.user = user
    return true
  }
}
