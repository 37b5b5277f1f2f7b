import { setTimeout as sleep } from 'node:timers/promises'
import { send, type HttpRequest } from '../../extensions/admin/httpClient/httpRequest.ts'
import type { Fleet } from './fleet.ts'
import type { Server } from './server.ts'

/** Time limit of a request: a membership change waits for two commits. */
const TIMEOUT_MS = 3_000

const POLL_INTERVAL_MS = 200

const MAX_REDIRECTS = 3

/** Sends a request and follows redirects. Returns the status, or `undefined` without a response. */
export async function sendTo(server: Server, request: HttpRequest): Promise<number | undefined> {
  try {
    let at = server.url
    for (let i = 0; i <= MAX_REDIRECTS; i++) {
      const { status, headers } = await send(at, request, TIMEOUT_MS)
      if (status !== 307) return status
      at = new URL(headers.location!).origin
    }
    return undefined
  } catch {
    return undefined
  }
}

/** Resolves when the condition holds, or when the run is over. */
async function waitUntil(fleet: Fleet, isDone: () => boolean): Promise<void> {
  while (!isDone() && !fleet.isOver) await sleep(POLL_INTERVAL_MS)
}

/** Sends the request to one server after the other until the condition holds. */
async function sendUntil(fleet: Fleet, request: HttpRequest, isDone: () => boolean): Promise<void> {
  for (let i = 0; !isDone() && !fleet.isOver; i++) {
    const { staying } = fleet
    const server = staying[i % staying.length]
    if (server !== undefined) await sendTo(server, request)
    await sleep(POLL_INTERVAL_MS)
  }
}

/** Removes a server from the cluster, lets it run for another `delayMs`, and stops it. */
export async function remove(fleet: Fleet, server: Server, delayMs: number): Promise<void> {
  const { id } = server
  const isRemoved = (): boolean => fleet.memberships.roleOf(id) === 'removed'
  await sendUntil(fleet, { method: 'DELETE', path: `/members/${id}` }, isRemoved)
  if (!isRemoved()) return
  await sleep(delayMs)
  await fleet.stopRemoved(server)
}

/** Makes a learner a voter once it is a member. */
export async function promote(fleet: Fleet, { id }: Server): Promise<void> {
  const role = (): string | undefined => fleet.memberships.roleOf(id)
  await waitUntil(fleet, () => role() !== undefined)
  const body = Buffer.from(JSON.stringify({ voters: [id] }))
  await sendUntil(fleet, { method: 'POST', path: '/members', body }, () => role() === 'voter')
}

export const isVoter = ({ memberships }: Fleet, { id }: Server): boolean =>
  memberships.roleOf(id) === 'voter'

/** Resolves when the server is a voter. */
export const waitForVote = (fleet: Fleet, server: Server): Promise<void> =>
  waitUntil(fleet, () => isVoter(fleet, server))
