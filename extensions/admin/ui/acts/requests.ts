import { Refused, refusedBy } from '../connection/refused.ts'
import type { Connection } from '../types.ts'

/** Resolves with the JSON of a response. Rejects with `Refused` if its status is an error. */
export async function requestJson<T>(
  connection: Connection,
  path: string,
  init?: RequestInit,
): Promise<T> {
  const response = await connection.request(path, init)
  if (!response.ok) throw await refusedBy(response)
  return (await response.json()) as T
}

export const post = (connection: Connection, path: string, body: object): Promise<unknown> =>
  requestJson(connection, path, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })

/** Why a read has failed, for the visitor. */
export const reasonOf = (error: unknown): string =>
  error instanceof Refused ? error.message : 'The server does not answer. This page keeps trying.'
