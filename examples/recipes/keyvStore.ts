// A store for Keyv. See docs/guide/recipes.md#a-shared-cache-with-keyv.
import type { Expiring } from './expiring.ts'

/** Keyv sets the `namespace` of its store, so give each Keyv a store of its own. */
export function keyvStore(rows: Expiring) {
  const prefix = (): string[] => ['keyv', store.namespace ?? '']
  const get = async (key: string) =>
    (await rows.read({ type: 'get', key: [...prefix(), key], now: Date.now() }))?.value
  const has = async (key: string) => (await get(key)) !== undefined
  const set = async (key: string, value: string, ttl?: number) =>
    rows.apply({ type: 'set', key: [...prefix(), key], value, ttl })
  const remove = async (key: string) => rows.apply({ type: 'delete', key: [...prefix(), key] })
  const store = {
    opts: {},
    namespace: undefined as string | undefined,
    get,
    // Without it, Keyv takes a failed read of several keys for misses, despite `throwOnErrors`.
    getMany: async (keys: string[]) => Promise.all(keys.map(get)),
    has,
    set,
    delete: remove,
    async clear() {
      while ((await rows.apply({ type: 'clear', prefix: prefix() })) > 0);
    },
    // Keyv 6 lets only a store with these methods clear a namespace.
    hasMany: async (keys: string[]) => Promise.all(keys.map(has)),
    setMany: async (entries: { key: string; value: string; ttl?: number }[]) =>
      Promise.all(entries.map(({ key, value, ttl }) => set(key, value, ttl))),
    deleteMany: async (keys: string[]) => (await Promise.all(keys.map(remove))).every(Boolean),
  }
  return store
}
