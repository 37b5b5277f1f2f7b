import { expect } from 'vitest'
import type { Host } from './host.ts'
import { killAll } from './supervisors.ts'

/** Starts, reloads, scales, restarts and kills `count` processes. */
export async function expectEachEvent(host: Host, count: number): Promise<void> {
  const { supervisor } = host
  await host.goesThrough(() => supervisor.start(count), count)
  await host.goesThrough(() => supervisor.reload(), count)
  for (const next of [count === 8 ? 2 : count + 3, 1, count].filter((it, at) => at < 2 || it > 1))
    await host.goesThrough(() => supervisor.scale(next), next)
  expect(host.refused).toEqual([])
  await host.goesThrough(() => supervisor.restart(), count)
  await host.goesThrough(() => supervisor.stop().then(() => supervisor.start(1)), 1)
  if (count > 1) await host.goesThrough(() => supervisor.scale(count), count)
  host.expectNoRepeats()
  expect(supervisor.output()).toMatch(/^report /m)
  expect(supervisor.output()).not.toMatch(/Error|quorum|remains a voter|without its vote/)

  for (const victims of [1, 3]) {
    const voters = await host.voters(count)
    await host.goesThrough(() => killAll(voters.slice(0, victims)), count)
  }
  await host.goesThrough(() => supervisor.crash().then(() => supervisor.start(count)), count)
  await host.expectLaws()
}
