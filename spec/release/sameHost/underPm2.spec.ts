import { describe, expect, it } from 'vitest'
import { Host } from './host.ts'
import { pm2 } from './supervisors.ts'
import { APP, testUnder } from './underSupervisor.ts'

it('the whole program has fewer than 15 lines', () => {
  expect(APP.split('\n').length).toBeLessThan(15)
})

describe('under pm2', () => testUnder(pm2))

it('a single server gets the option by pm2 reload, and keeps its data', async () => {
  const host = await Host.of(pm2, APP.replace('sameHost', 'handleSignals'))
  await host.goesThrough(() => host.supervisor.start(1), 1)
  host.deploy(APP)
  await host.goesThrough(() => host.supervisor.reload(), 1)
  await host.goesThrough(() => host.supervisor.scale(3), 3)
  await host.expectLaws()
  host.expectNoRepeats()
})

it('with --shutdown-with-message, one process is enough after a stop', async () => {
  const flags = ' --shutdown-with-message --kill-timeout 3000'
  const host = await Host.of((folder, env) => pm2(folder, env, flags))
  const { supervisor } = host
  await host.goesThrough(() => supervisor.start(3), 3)
  await host.goesThrough(() => supervisor.stop().then(() => supervisor.start(1)), 1)
  await host.expectLaws()
})
