import { send } from '../../extensions/admin/httpClient/httpRequest.ts'
import type { Server } from './server.ts'

/** The members, as one server reports them. */
export interface Membership {
  /** Index of the configuration in the log. */
  readonly index: number
  /** Whether the configuration is committed. */
  readonly committed: boolean
  readonly members: readonly { readonly id: string; readonly role: string }[]
}

/** The committed configurations, collected from all servers. */
export class Memberships {
  readonly problems: string[] = []
  readonly #seen = new Map<number, { readonly by: string; readonly list: string }>()
  readonly #removed = new Map<string, number>()
  #newest: Membership = { index: -1, committed: false, members: [] }

  /** Checks the members that a server reports. */
  observe(by: string, membership: Membership): void {
    const { index, committed, members } = membership
    // A joining server knows no members at first.
    if (!committed || members.length === 0) return
    const list = members.map(({ id, role }) => `${id}:${role}`).join(' ')
    const before = this.#seen.get(index)
    if (before === undefined) this.#seen.set(index, { by, list })
    else if (before.list !== list) {
      this.problems.push(
        `${before.by} has the members ${before.list} at ${index}, ${by} has ${list}`,
      )
    }
    if (index > this.#newest.index) this.#update(membership)
  }

  get newest(): Membership {
    return this.#newest
  }

  /** Returns the role in the newest configuration, or `removed` if the server was in an older one. */
  roleOf(id: string): string | undefined {
    if (this.#removed.has(id)) return 'removed'
    return this.#newest.members.find((member) => member.id === id)?.role
  }

  /** Number of committed configurations that a server reported. */
  get count(): number {
    return this.#seen.size
  }

  #update(next: Membership): void {
    const ids = next.members.map(({ id }) => id)
    for (const { id } of this.#newest.members) {
      if (!ids.includes(id)) this.#removed.set(id, next.index)
    }
    for (const id of ids) {
      const since = this.#removed.get(id)
      if (since === undefined) continue
      this.problems.push(`${id} is a member again at ${next.index}: it was removed at ${since}`)
    }
    this.#newest = next
  }
}

/** Fetches the members from one server; `undefined` without a response. */
export async function fetchMembership(
  { url }: Server,
  timeout = 400,
): Promise<Membership | undefined> {
  try {
    const path = '/members?consistency=stale'
    const { status, body } = await send(url, { method: 'GET', path }, timeout)
    return status === 200 ? (JSON.parse(body.toString()) as Membership) : undefined
  } catch {
    return undefined
  }
}
