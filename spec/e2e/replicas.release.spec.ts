import { tmpdir } from 'node:os'
import { expect, it, onTestFinished } from 'vitest'
import { deployment, ready } from '../../tools/rig/replicas/deployment.ts'

/** Each round replaces all three replicas. */
const ROUNDS = Number(process.env['REPLICA_ROUNDS'] ?? 1)

it.skipIf(process.platform === 'darwin')(
  `every process, address and disk is replaced ${ROUNDS} times under writes, and no call fails`,
  { timeout: 300_000 + ROUNDS * 30_000 },
  async () => {
    const pods = await deployment(tmpdir(), {
      snapshotEntries: 1_000,
      snapshotTailBytes: 1 << 16,
    })
    onTestFinished(() => pods.close())
    const serving = [pods.start(), pods.start(), pods.start()]
    await Promise.all(serving.map(ready))

    let [calls, isDone] = [0, false]
    const failures: unknown[] = []
    const writers = Array.from({ length: 4 }, async () => {
      while (!isDone)
        await serving[calls++ % serving.length]!.add(1).catch((error: unknown) =>
          failures.push(error),
        )
    })
    const exits: Promise<number | null>[] = []
    try {
      for (let i = 0; i < 3 * ROUNDS; i++) {
        const next = pods.start()
        await ready(next)
        serving.push(next)
        exits.push(serving.shift()!.leave())
      }
      expect(new Set(await Promise.all(exits))).toEqual(new Set([0]))
    } finally {
      isDone = true
    }
    await Promise.all(writers)

    expect(failures).toEqual([])
    expect(calls).toBeGreaterThan(writers.length)
    for (const pod of serving) {
      expect(await pod.add(0)).toBe(calls)
      await pod.until(({ id, voters }) => voters.length === 3 && voters.includes(id))
    }
  },
)
