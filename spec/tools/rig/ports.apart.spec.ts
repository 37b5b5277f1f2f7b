import { createServer } from 'node:net'
import { once } from 'node:events'
import { afterEach, expect, test, vi } from 'vitest'
import { freePort, freePorts } from '../../../tools/rig/ports.ts'

afterEach(() => vi.unstubAllEnvs())

test('freePorts returns no port twice, even if nobody listens to the first one yet', async () => {
  const given = [...(await freePorts(200)), ...(await freePorts(200)), await freePort()]
  expect(new Set(given).size).toBe(401)
  expect(Math.max(...given)).toBeLessThan(32_768)
})

test('freePorts returns different ports to test processes that run side by side', async () => {
  const given: number[][] = []
  // The search listens on each port for a moment, so it keeps away from those of running workers.
  for (const pool of ['0', '15']) {
    vi.stubEnv('VITEST_POOL_ID', pool)
    given.push(await freePorts(850))
  }
  expect(new Set(given.flat()).size).toBe(1700)
})

test('freePorts returns no port that is in use', async () => {
  const taken = (await freePort()) + 16
  const server = createServer().listen(taken, '127.0.0.1')
  await once(server, 'listening')
  expect(await freePorts(3)).not.toContain(taken)
  server.close()
})
