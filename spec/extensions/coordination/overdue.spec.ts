import { expect, it } from 'vitest'
import { createWorld, record } from './world.ts'

it("an overview has the time at which a queue's stored schedule or cron job is due", async () => {
  const { a, now, flow, settle } = createWorld()
  const delays = async () => {
    const { queues } = await settle(a.overview())
    return Object.fromEntries(queues.map(({ name, nextFiring }) => [name, now() - nextFiring!]))
  }
  await settle(a.queue('mails').setSchedule('digest', { every: 1000 }, 1))
  const cron = record(a.schedule('report', '* * * * * *').run(() => 1))
  await flow(2500)
  expect(Math.max(...Object.values(await delays()))).toBeLessThanOrEqual(0)
  cron.stop()
  await flow(4000)
  const late = await delays()
  expect(late['report:firings']).toBeGreaterThan(3000)
  expect(late['mails']).toBeLessThanOrEqual(0)
})
