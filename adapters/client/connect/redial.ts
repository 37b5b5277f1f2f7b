import type { Subscription } from 'rxjs'
import { backoff } from '../../net/backoff.ts'
import type { ClientConfig } from './clientConfig.ts'
import type { ServerConnection } from './serverConnection.ts'

/** Milliseconds with a server that cannot serve. Most elections are over sooner. */
const PATIENCE = [2_000, 16_000] as const

/** A balancer may choose the same server again, so the first attempts do not back off. */
const QUICK_ATTEMPTS = 4

/** Leaves servers that cannot serve this client, if their address may lead to another one. */
export class Redial {
  /** Why the client has left its last server, until it has a good one. */
  reason: string | undefined
  #attempts = 0
  #timer: Subscription | undefined

  constructor(
    private readonly config: Pick<ClientConfig, 'random' | 'scheduler'>,
    private readonly troubleOf: (server: ServerConnection) => string | undefined,
    private readonly reviewAgain: () => void,
  ) {}

  /** Call it whenever the trouble of a server may have changed. */
  review(configured: readonly ServerConnection[], all: readonly ServerConnection[]): void {
    const open = configured.filter(({ isOpen }) => isOpen)
    const isBalanced =
      configured.length === 1 || new Set(open.map((it) => it.id)).size < open.length
    // A full server looks good on each new connection, until it refuses again.
    if (all.some((it) => it.isOpen && !it.hadNoRoom && this.troubleOf(it) === undefined)) {
      this.reason = undefined
      this.#attempts = 0
    } else if (open.length > 0 && isBalanced) return this.#leaveLater(configured)
    this.stop()
  }

  stop(): void {
    this.#timer?.unsubscribe()
    this.#timer = undefined
  }

  #leaveLater(servers: readonly ServerConnection[]): void {
    if (this.#timer !== undefined) return
    const { random, scheduler } = this.config
    const ms = backoff(Math.max(1, this.#attempts + 2 - QUICK_ATTEMPTS), PATIENCE, random)
    this.#timer = scheduler.schedule(() => {
      this.#timer = undefined
      this.#attempts++
      for (const server of servers) {
        const trouble = server.isOpen ? this.troubleOf(server) : undefined
        server.hadNoRoom &&= trouble !== undefined
        if (trouble === undefined) continue
        this.reason = `${server.endpoint.name}: ${trouble}`
        server.leave(trouble)
      }
      // The calls that needed another server may have timed out.
      this.reviewAgain()
    }, ms)
  }
}
