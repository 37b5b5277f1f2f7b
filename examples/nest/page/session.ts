import { Injectable, signal } from '@angular/core'
import { connect, typesOf } from 'rxraft/client'
import type { machine } from '../machine'

@Injectable({ providedIn: 'root' })
export class Session {
  /** `null` without a login, and `undefined` until the server has answered. */
  readonly user = signal<string | null | undefined>(undefined)

  readonly client = connect({
    servers: ['/clients'],
    cluster: 'cinema',
    machine: typesOf<typeof machine, 'user'>(),
    token: () => this.fetchToken(),
    userOf: (token) => token.split('.')[0], // these tokens are no JWTs, and begin with the user
  })

  async logIn(user: string): Promise<void> {
    await fetch('/api/login', { method: 'POST', body: new URLSearchParams({ user }) })
    this.client.reconnect()
  }

  async logOut(): Promise<void> {
    await fetch('/api/login', { method: 'DELETE' })
    this.client.reconnect()
  }

  ngOnDestroy(): void {
    this.client.close()
  }

  /** The client calls this for each connection, and when its token is refused. */
  private async fetchToken(): Promise<string | undefined> {
    const response = await fetch('/api/login')
    if (!response.ok) throw new Error(`the login answers with ${response.status}`)
    const login: { user: string | null; token?: string } = await response.json()
    this.user.set(login.user)
    return login.token
  }
}
