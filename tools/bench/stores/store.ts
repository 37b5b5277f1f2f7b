import type { HttpRequest } from './httpCall.ts'

/** A replicated store on this machine, with an HTTP API. */
export interface Store {
  readonly name: string
  /** `HOST:PORT` of each server's HTTP API. */
  readonly addresses: readonly string[]
  /** Builds the request that writes a value. The leader answers it with status 200. */
  put(key: string, value: string): HttpRequest
  /** Returns the index of the leader once all servers agree on it. Rejects after half a minute. */
  leader(): Promise<number>
  kill(server: number): Promise<void>
  restart(server: number): void
  /** Stops all processes and removes their files. */
  stop(): Promise<void>
}
