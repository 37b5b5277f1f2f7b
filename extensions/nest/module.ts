import {
  ConfigurableModuleBuilder,
  Global,
  Inject,
  Module,
  type DynamicModule,
  type NestModule,
} from '@nestjs/common'
import { HttpAdapterHost, LazyModuleLoader, ModulesContainer } from '@nestjs/core'
import { ConfigError } from 'rxraft'
import { RAFT_COORDINATOR, RAFT_NODE } from './inject.ts'
import { Lifecycle } from './lifecycle.ts'
import type {
  RaftModuleAsyncOptions,
  RaftModuleOptions,
  RaftTestOptions,
  RaftThreadOptions,
} from './options.ts'
import { startServer, type Server } from './server.ts'

const OPTIONS = 'rxraft:options'
const TEST_OPTIONS = 'rxraft:test-options'
const SERVER = 'rxraft:server'

const { ConfigurableModuleClass } = new ConfigurableModuleBuilder<
  RaftModuleOptions | RaftThreadOptions
>({
  optionsInjectionToken: OPTIONS,
  // Otherwise Nest 10 would take two imports for one.
  alwaysTransient: true,
})
  .setFactoryMethodName('createRaftOptions')
  .build()

function start(
  modules: ModulesContainer,
  root: RaftModuleOptions | RaftThreadOptions | undefined,
  test: RaftTestOptions | undefined,
): Promise<Server> {
  const roots = [...modules.values()].filter(({ providers }) => providers.has(OPTIONS)).length
  if (roots > 1 || (roots === 0 && test === undefined))
    throw new ConfigError('the number of RaftModule.forRoot()', roots, '1, in the root module')
  if (roots === 1 && !root)
    throw new ConfigError('the argument of RaftModule.forRoot()', root, "{ directory: 'data', … }")
  return startServer(root, test)
}

/** Nest orders the hooks of modules by their distance from the root, and has no other way to be first or last. */
function createLifecycle(
  server: Server,
  modules: ModulesContainer,
  host: HttpAdapterHost,
  loader: LazyModuleLoader,
) {
  for (const module of modules.values()) {
    if (module.metatype === RaftCoreModule) {
      module.distance = Infinity
      // From 12.8 on, this priority counts before the distance, and Nest would overwrite it before the first hook.
      Object.defineProperty(module, 'hooksPriority', { get: () => Infinity, set: () => {} })
    }
    if (module.metatype === RaftHooksModule) module.distance = -1
  }
  return new Lifecycle(server, modules, host, loader)
}

@Global()
@Module({
  providers: [
    {
      provide: SERVER,
      useFactory: start,
      inject: [
        ModulesContainer,
        { token: OPTIONS, optional: true },
        { token: TEST_OPTIONS, optional: true },
      ],
    },
    { provide: RAFT_NODE, useFactory: ({ node }: Server) => node, inject: [SERVER] },
    { provide: RAFT_COORDINATOR, useFactory: (it: Server) => it.coordinator, inject: [SERVER] },
    {
      provide: Lifecycle,
      useFactory: createLifecycle,
      inject: [SERVER, ModulesContainer, HttpAdapterHost, LazyModuleLoader],
    },
  ],
  exports: [RAFT_NODE, RAFT_COORDINATOR, Lifecycle],
})
class RaftCoreModule implements NestModule {
  constructor(
    @Inject(SERVER) private readonly server: Server,
    @Inject(HttpAdapterHost) private readonly host: HttpAdapterHost,
  ) {}

  /** Nest calls this only in an HTTP application, before it adds middleware and routes. */
  configure(): void {
    if (this.server.admin === undefined) return
    const { path, handler } = this.server.admin
    const adapter = this.host.httpAdapter
    if (adapter.getType() !== 'fastify') return void adapter.use(path, handler)
    const fastify = adapter.getInstance<{ register(plugin: unknown, options: object): void }>()
    fastify.register(handler.fastify, { prefix: path })
  }
}

/** From 12.8 on, Nest calls the hooks of one object only once. */
const hooksOf = (lifecycle: Lifecycle): Pick<Lifecycle, keyof Lifecycle> => ({
  onModuleInit: () => lifecycle.onModuleInit(),
  onApplicationBootstrap: () => lifecycle.onApplicationBootstrap(),
  onModuleDestroy: () => lifecycle.onModuleDestroy(),
  beforeApplicationShutdown: () => lifecycle.beforeApplicationShutdown(),
  onApplicationShutdown: () => lifecycle.onApplicationShutdown(),
})

/** Provides the `Lifecycle` once more, at the other end of Nest's order. */
@Module({
  imports: [RaftCoreModule],
  providers: [{ provide: 'rxraft:hooks', useFactory: hooksOf, inject: [Lifecycle] }],
})
class RaftHooksModule {}

/**
 * Runs a replica in a NestJS application, with the methods that have `@Schedule`, `@Worker` or `@Consumer`. It is global,
 * and ends with `app.close()`.
 *
 * ```ts
 * imports: [RaftModule.forRoot({ directory: '/data', discover: 'app-peers:7001', secret })]
 * ```
 */
@Module({ imports: [RaftHooksModule] })
export class RaftModule {
  /** Import it once, in the root module. */
  static forRoot(options: RaftModuleOptions | RaftThreadOptions): DynamicModule {
    return RaftModule.forRootAsync({ useFactory: () => options })
  }

  /** The same with options from other providers, such as a `ConfigService`. */
  static forRootAsync(options: RaftModuleAsyncOptions): DynamicModule {
    if (!(options?.useFactory ?? options?.useClass ?? options?.useExisting))
      throw new ConfigError('useFactory', undefined, 'a function, or give useClass or useExisting')
    const module = ConfigurableModuleClass.registerAsync(options)
    return { ...module, module: RaftModule, global: true, exports: [OPTIONS] }
  }

  /**
   * Runs one node in memory, without disk or port. Import it alone, or beside a module that imports `forRoot`: it then
   * takes the machine and the other options from there.
   */
  static forTest(options: RaftTestOptions = {}): DynamicModule {
    const providers = [{ provide: TEST_OPTIONS, useFactory: () => options }]
    return { module: RaftModule, global: true, providers, exports: [TEST_OPTIONS] }
  }
}
