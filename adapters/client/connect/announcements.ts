import type { RequestHandler } from './connectionTypes.ts'
import type { ServerConnection } from './serverConnection.ts'

/** Keeps a watch open on every server, without reading its events. */
export class Announcement {
  readonly #told = new Set<ServerConnection>()

  constructor(private readonly request: Pick<RequestHandler, 'write' | 'bytes'>) {}

  /** Call it whenever a connection or the leader has changed. It asks again where the watch has ended. */
  update(servers: Iterable<ServerConnection>): void {
    for (const server of servers) {
      if (!server.isOpen || this.#told.has(server)) continue
      const forget = (): void => void this.#told.delete(server)
      this.#told.add(server)
      server.proveDirect()
      server.send({
        ...this.request,
        received: () => undefined,
        // Workers and holders of locks announce themselves, and must renew their leases in time.
        isUrgent: () => true,
        failed: forget,
        dropped: forget,
      })
    }
  }
}
