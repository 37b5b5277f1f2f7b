import type { Server as HttpServer } from 'node:http'
import type { HttpAdapterHost, ModulesContainer } from '@nestjs/core'
import { catchError, EMPTY, lastValueFrom, merge, Subscription, timer } from 'rxjs'
import { discover } from './discover.ts'
import { streamOf } from './handlers.ts'
import type { Server } from './server.ts'

/** The default of `node.leave()`. */
const TIMEOUT_MS = 20_000

/** The vote gets this long even if handlers and requests have used up the time. */
const VOTE_MS = 3_000

/**
 * Nest calls each hook of this provider twice: before that of any other module, and after all of them. So handlers run
 * only while every provider is whole, and every hook can call the node.
 */
export class Lifecycle {
  readonly #begun = new Set<string>()
  readonly #closing = new Subscription()
  #hasHandlers = false
  #drained: Promise<unknown> | undefined
  #deadline = 0

  constructor(
    private readonly server: Server,
    private readonly modules: ModulesContainer,
    private readonly host: HttpAdapterHost,
  ) {}

  async onApplicationBootstrap(): Promise<void> {
    if (!this.#isLast('bootstrap') || this.#hasHandlers || this.#drained !== undefined) return
    this.#hasHandlers = true
    try {
      const streams = discover(this.modules).map((handler) => streamOf(handler, this.server))
      // They complete with the node.
      for (const stream of streams) stream.subscribe()
    } catch (error) {
      // A context that fails to start is never returned, so nobody could close it.
      await this.server.node.stop()
      throw error
    }
  }

  async onModuleDestroy(): Promise<void> {
    await (this.#drained ??= this.#drain())
  }

  /** Nest closes the HTTP server next. The node ends the views and the connections that would keep it open. */
  beforeApplicationShutdown(): void {
    const http = this.host.httpAdapter?.getHttpServer() as HttpServer | undefined
    if (!this.#isLast('before') || http?.listening !== true) return
    const { node } = this.server
    const left = Math.max(1, this.#timeLeft())
    this.#closing.add(node.onStop(() => http))
    this.#closing.add(node.tools.finishWork(left).subscribe())
    // A server of HTTP/2 lacks this method.
    this.#closing.add(timer(left, node.scheduler).subscribe(() => http.closeAllConnections?.()))
  }

  async onApplicationShutdown(): Promise<void> {
    if (!this.#isLast('shutdown')) return
    this.#closing.unsubscribe()
    const { node, leave } = this.server
    await node.leave({ ...leave, timeout: Math.max(VOTE_MS, this.#timeLeft()) })
  }

  #drain(): Promise<unknown> {
    const { node, leave } = this.server
    const { timeout = TIMEOUT_MS } = leave
    this.#deadline = node.scheduler.now() + timeout
    // The consumers of the whole cluster pause while this replica leads. A follower refuses the transfer.
    const transferred$ = node.transfer().pipe(catchError(() => EMPTY))
    return lastValueFrom(merge(node.tools.finishWork(timeout), transferred$), { defaultValue: '' })
  }

  #timeLeft(): number {
    return Math.floor(this.#deadline - this.server.node.scheduler.now())
  }

  #isLast(hook: string): boolean {
    if (this.#begun.delete(hook)) return true
    this.#begun.add(hook)
    return false
  }
}
