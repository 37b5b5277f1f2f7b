// A coordinator for node-cron. See docs/guide/recipes.md#run-node-cron-jobs-on-only-one-replica.
import type { RunCoordinator } from 'node-cron'
import type { Expiring } from './expiring.ts'

/** A claim outlasts its job: a replica whose clock is behind must not repeat the firing. */
const HOUR = 3_600_000

/** The `key` names a task and a time. The first replica that counts it runs the job. */
export const cronCoordinator = (rows: Expiring): RunCoordinator => ({
  async shouldRun(key, lease) {
    const ttl = Math.max(lease, HOUR)
    const { count } = await rows.apply({ type: 'count', key: ['cron', key], by: 1, ttl })
    return count === 1
  },
})
