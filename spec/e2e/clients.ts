import { parseEvents } from '../../extensions/admin/httpClient/sse.ts'
import type { Server } from './servers.ts'

/** An acknowledged write, with the index of its entry. */
export interface Acknowledged {
  readonly key: string
  readonly value: string
  readonly index: number
}

export async function put(
  server: Server,
  key: string,
  value: string,
): Promise<Acknowledged | undefined> {
  try {
    const response = await fetch(`${server.http}/kv/${key}`, {
      method: 'PUT',
      body: value,
      signal: AbortSignal.timeout(30_000),
    })
    if (response.status !== 200) return undefined
    const { index } = (await response.json()) as { index: number }
    return { key, value, index }
  } catch {
    return undefined
  }
}

export async function get(server: Server, key: string, query = ''): Promise<string | undefined> {
  const response = await fetch(`${server.http}/kv/${key}${query}`)
  return response.status === 200 ? response.text() : undefined
}

/**
 * Writes keys to any server that responds, each key once, until it is stopped. Writes without a
 * response are not repeated, because their outcome is unknown.
 */
export class Writer {
  readonly acknowledged: Acknowledged[] = []
  readonly finished: Promise<void>
  #stopped = false

  constructor(name: string, servers: ReadonlyMap<string, Server>) {
    this.finished = this.#run(name, servers)
  }

  stop(): Promise<void> {
    this.#stopped = true
    return this.finished
  }

  async #run(name: string, servers: ReadonlyMap<string, Server>): Promise<void> {
    for (let i = 0; !this.#stopped; i++) {
      const alive = [...servers.values()]
      const server = alive[i % alive.length]!
      const written = await put(server, `${name}-${i}`, `value ${i} of ${name}`)
      if (written === undefined) await new Promise((resolve) => setTimeout(resolve, 10))
      else this.acknowledged.push(written)
    }
  }
}

/** Counts how often each key was written up to `index`, by the changes that a server reports. */
export async function countPuts(server: Server, index: number): Promise<Map<string, number>> {
  const counts = new Map<string, number>()
  for await (const { id, key } of watch(server)) {
    counts.set(key, (counts.get(key) ?? 0) + 1)
    if (id >= index) break
  }
  return counts
}

/**
 * Yields the changes of `GET /watch` from the first entry on. Ending the iteration closes the
 * connection.
 */
async function* watch(server: Server): AsyncGenerator<{ id: number; key: string }> {
  const response = await fetch(`${server.http}/watch?from=1`)
  for await (const { id, data } of parseEvents(response.body!)) {
    if (data !== '') yield { id: Number(id), key: (JSON.parse(data) as { key: string }).key }
  }
}
