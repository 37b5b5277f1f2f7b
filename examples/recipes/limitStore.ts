// A store for express-rate-limit. See docs/guide/recipes.md#rate-limit-logins-with-express-rate-limit.
import type { Store } from 'express-rate-limit'
import type { Expiring } from './expiring.ts'

/** Give each limiter a store with a `prefix` of its own. */
export function limitStore(rows: Expiring, prefix: string): Store {
  let ttl = 0
  const keyOf = (key: string) => ['limit', prefix, String(key)]
  const add = (key: string, by: number) => rows.apply({ type: 'count', key: keyOf(key), by, ttl })
  return {
    prefix,
    init: ({ windowMs }) => void (ttl = windowMs),
    async increment(key) {
      const counter = await add(key, 1)
      // The headers count from this replica's clock, which can differ from the leader's.
      return { totalHits: counter.count, resetTime: new Date(Date.now() + counter.ttl) }
    },
    decrement: async (key) => void (await add(key, -1)),
    resetKey: async (key) => void (await rows.apply({ type: 'delete', key: keyOf(key) })),
    async resetAll() {
      while ((await rows.apply({ type: 'clear', prefix: ['limit', prefix] })) > 0);
    },
    async get(key) {
      const row = await rows.read({ type: 'get', key: keyOf(key), now: Date.now() })
      return row && { totalHits: Number(row.value), resetTime: new Date(row.until) }
    },
  }
}
