import type { Server as HttpServer } from 'node:http'
import type { HttpAdapterHost, LazyModuleLoader, ModulesContainer } from '@nestjs/core'
import { EMPTY, lastValueFrom, Subscription, type Observable } from 'rxjs'
import { Connections, socketsOf } from './connections.ts'
import { discover } from './discover.ts'
import { streamsOf } from './handlers.ts'
import { reportLazyHandlers } from './lazy.ts'
import type { Server } from './server.ts'
import { serveClientsOf } from './webSockets.ts'

/**
 * Nest calls each hook of this provider twice: before that of any other module, and after all of them. So handlers and
 * the checks of clients run only while every provider is whole, and every hook can call the node.
 */
export class Lifecycle {
  readonly #begun = new Set<string>()
  readonly #closing = new Subscription()
  #hasHandlers = false
  readonly #connections = new Connections()
  #http: HttpServer | undefined
  #endClients$: Observable<never> = EMPTY
  #workEnded: Promise<void> | undefined

  constructor(
    private readonly server: Server,
    private readonly modules: ModulesContainer,
    private readonly host: HttpAdapterHost,
    private readonly loader: LazyModuleLoader,
  ) {}

  onModuleInit(): void {
    const http = this.host.httpAdapter?.getHttpServer() as HttpServer | undefined
    if (!http || http === this.#http) return
    this.#http = http
    this.#closing.add(socketsOf(http, this.modules).subscribe((it) => this.#connections.add(it)))
  }

  async onApplicationBootstrap(): Promise<void> {
    if (!this.#isLast('bootstrap') || this.#hasHandlers || this.#workEnded !== undefined) return
    this.#hasHandlers = true
    try {
      const handlers = discover(this.modules)
      reportLazyHandlers(this.loader, this.modules, handlers)
      this.#endClients$ = await serveClientsOf(this.server, this.#http, this.modules)
      // They complete with the node.
      for (const stream of await streamsOf(handlers, this.server)) stream.subscribe()
    } catch (error) {
      // A context that fails to start is never returned, so nobody could close it.
      this.#closing.unsubscribe()
      await this.server.node.stop()
      throw error
    }
  }

  async onModuleDestroy(): Promise<void> {
    await (this.#workEnded ??= this.#endWork())
  }

  async #endWork(): Promise<void> {
    const timeUp$ = await this.server.beginLeave()
    this.#closing.add(timeUp$.subscribe(() => this.#connections.cut()))
    await lastValueFrom(this.#endClients$, { defaultValue: undefined })
  }

  /** Nest closes the HTTP server next. The node ends the views and the connections that would keep it open. */
  beforeApplicationShutdown(): void {
    const http = this.#http
    if (this.#isLast('before') && http?.listening === true)
      this.#closing.add(
        this.server.node.onStop(Object.assign(() => http, { title: 'the HTTP requests' })),
      )
  }

  async onApplicationShutdown(): Promise<void> {
    if (!this.#isLast('shutdown')) return
    this.#closing.unsubscribe()
    await this.server.node.leave()
  }

  #isLast(hook: string): boolean {
    if (this.#begun.delete(hook)) return true
    this.#begun.add(hook)
    return false
  }
}
