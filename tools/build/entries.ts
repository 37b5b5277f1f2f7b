/** Public entry points of the library, and their sources. */
export const LIBRARY: Readonly<Record<string, string>> = {
  index: 'node/main.ts',
  core: 'adapters/core.ts',
  operators: 'operators/index.ts',
  table: 'lib/table/index.ts',
  coordination: 'extensions/coordination/index.ts',
  admin: 'extensions/admin/index.ts',
  archive: 'extensions/archive/index.ts',
  replica: 'extensions/replica/index.ts',
  thread: 'extensions/thread/index.ts',
  metrics: 'node/metrics/index.ts',
  opentelemetry: 'extensions/opentelemetry/index.ts',
  nest: 'extensions/nest/index.ts',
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
  testing: 'extensions/testing/index.ts',
  internal: 'node/internal.ts',
}

/** The name under which programs import an entry point. */
export const importNameOf = (entry: string): string =>
  entry === 'index' ? 'rxraft' : `rxraft/${entry}`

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

/** The program is built into the store's folder, because it serves the store's dashboard from there. */
export const PROGRAM: Readonly<Record<string, string>> = { 'kv/cli': 'cli/index.ts' }

/** The dashboards: that of an application, and that of the store with its page for keys. Each has a folder in `dist`, and one with its sources. */
export const PAGES = { 'admin/ui': 'extensions/admin/ui', 'kv/ui': 'kv/ui' } as const
