// A store for Keyv. See docs/guide/recipes/cache.md.
import type { Expiring } from './expiring.ts'

/** Keyv sets the `namespace` of its store, so give each Keyv a store of its own. */
export function keyvStore(rows: Expiring) {
  const prefix = (): string[] => ['keyv', store.namespace ?? '']
  const store = {
    opts: {},
    namespace: undefined as string | undefined,
    get: async (key: string) =>
      (await rows.read({ type: 'get', key: [...prefix(), key], now: Date.now() }))?.value,
    set: (key: string, value: string, ttl?: number) =>
      rows.apply({ type: 'set', key: [...prefix(), key], value, ttl }),
    delete: (key: string) => rows.apply({ type: 'delete', key: [...prefix(), key] }),
    async clear() {
      while ((await rows.apply({ type: 'clear', prefix: prefix() })) > 0);
    },
  }
  return store
}
