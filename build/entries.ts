/** Public entry points of the library, and their sources. */
export const LIBRARY: Readonly<Record<string, string>> = {
  index: 'operators/main.ts',
  core: 'adapters/core.ts',
  operators: 'operators/index.ts',
  table: 'operators/table/index.ts',
  coordination: 'coordination/index.ts',
  admin: 'admin/index.ts',
  replica: 'replica/index.ts',
  metrics: 'operators/metrics/index.ts',
  opentelemetry: 'opentelemetry/index.ts',
  nest: 'nest/index.ts',
  'storage/memory': 'adapters/storage/memory.ts',
  'storage/file': 'adapters/storage/file.ts',
  'storage/level': 'adapters/storage/level.ts',
  'storage/lmdb': 'adapters/storage/lmdb.ts',
  'storage/custom': 'adapters/storage/custom.ts',
  'transport/memory': 'adapters/transport/memory.ts',
  'transport/port': 'adapters/transport/port.ts',
  'transport/tcp': 'adapters/transport/tcp.ts',
  'machine/sqlite': 'adapters/machine/sqlite.ts',
  'machine/drizzle': 'adapters/machine/drizzle.ts',
  client: 'adapters/client.ts',
  'client/server': 'adapters/client/server.ts',
  'client/websocket': 'adapters/client/websocket.ts',
  kv: 'kv/connect.ts',
  testing: 'testing/index.ts',
}

/** These entry points must get the same copy of a peer as the application, whether that uses `import` or `require`. */
export const BOTH_FORMATS: readonly string[] = ['machine/drizzle', 'nest']

/** Programs that the library runs in worker threads. */
export const WORKERS: Readonly<Record<string, string>> = {
  'machine/sqlite/worker': 'adapters/machine/sqlite/worker.ts',
}

/** Browsers get these sources in place of the entry point before the slash. */
export const BROWSER: Readonly<Record<string, string>> = {
  'client/browser': 'adapters/client/browser.ts',
}

export const PROGRAM: Readonly<Record<string, string>> = { 'kv/cli': 'cli/index.ts' }

/** The dashboards: that of an application, and that of the store with its page for keys. */
export const PAGES = ['admin/ui', 'kv/ui'] as const
