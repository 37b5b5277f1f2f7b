import { send } from '../../extensions/admin/httpClient/httpRequest.ts'
import type { Server } from './server.ts'

/** The response to `/status`, with the time of the server. */
export interface ServerStatus {
  readonly id: string
  readonly role: string
  readonly term: number
  readonly commitIndex: number
  readonly appliedIndex: number
  /** Wall clock of the server, in ms since 1970, exact to the second. */
  readonly clock: number
}

/** Fetches the status; `undefined` without a response within `timeout` ms. */
export async function fetchStatus(
  server: Server,
  timeout = 400,
): Promise<ServerStatus | undefined> {
  try {
    const { status, body, headers } = await send(
      server.url,
      { method: 'GET', path: '/status' },
      timeout,
    )
    if (status !== 200) return undefined
    const clock = Date.parse(headers.date ?? '')
    return { ...(JSON.parse(body.toString()) as Omit<ServerStatus, 'clock'>), clock }
  } catch {
    return undefined
  }
}
