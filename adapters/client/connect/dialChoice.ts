import type { Subscription } from 'rxjs'
import type { ClientConfig } from './clientConfig.ts'
import type { ServerConnection } from './serverConnection.ts'

/** A page waits one to two times this many ms for its server, before it dials another. Most elections are over sooner. */
const PATIENCE_MS = 1_000

/** The same for a handshake. It may wait in a crowd, which further dials would multiply. */
const DIAL_MS = 2_500

/** Chooses the servers to dial: for a page that only watches, one at random, and further ones until one can serve. */
export class DialChoice {
  readonly dialled = new Set<ServerConnection>()
  #timer: Subscription | undefined

  constructor(
    private readonly config: Pick<ClientConfig, 'random' | 'scheduler'>,
    private readonly servers: readonly ServerConnection[],
    public needsAll: boolean,
  ) {}

  /** Call it whenever a server has changed. */
  review(): void {
    const { random, scheduler } = this.config
    const dialled = [...this.dialled]
    const spare = this.servers.filter((it) => !this.dialled.has(it))
    const good = this.needsAll ? undefined : dialled.find(({ trouble }) => trouble === undefined)
    if (good !== undefined || spare.length === 0) {
      this.stop()
      for (const server of dialled) if (good && server !== good) this.#hangUp(server)
      return
    }
    const dialAny = (): void => this.#dial(spare[Math.floor(random() * spare.length)] ?? spare[0]!)
    const ms = dialled.some(({ isOpen }) => isOpen) ? PATIENCE_MS : DIAL_MS
    if (this.needsAll) this.#dial(spare[0]!)
    else if (dialled.every(({ isDown }) => isDown)) dialAny()
    else this.#timer ??= scheduler.schedule(dialAny, ms * (1 + random()))
  }

  stop(): void {
    this.#timer?.unsubscribe()
    this.#timer = undefined
  }

  #dial(server: ServerConnection): void {
    this.stop()
    this.dialled.add(server)
    server.start()
    this.review()
  }

  #hangUp(server: ServerConnection): void {
    if (!this.dialled.delete(server)) return
    server.leave('another server is enough')
    server.stop()
    server.isDown = false
    server.failure = undefined
  }
}
