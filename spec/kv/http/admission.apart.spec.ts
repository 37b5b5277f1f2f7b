import { Agent, request } from 'node:http'
import { afterEach, expect, it, vi } from 'vitest'
import { start, stopAll } from '../support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

afterEach(() => {
  stopAll()
  vi.restoreAllMocks()
})

it('connections that are idle for 5 s are closed if there are too many', async () => {
  let isRoom = true
  const { ask, url } = await start({ service: { mayConnect: () => isRoom } })
  const agent = new Agent({ keepAlive: true, maxSockets: 1 })
  const isIdle = (): boolean => Object.keys(agent.freeSockets).length > 0
  /** Sends a request on the same connection, and resolves with the status. */
  const askAgain = async (): Promise<number | undefined> => {
    const status = await new Promise<number | undefined>((resolve) => {
      request(`${url}/status`, { agent }, (response) => {
        response.resume().on('end', () => resolve(response.statusCode))
      }).end()
    })
    await eventually(() => isIdle() || undefined)
    return status
  }
  expect(await askAgain()).toBe(200)
  isRoom = false
  expect((await ask('/status')).status).toBe(503)
  expect(await askAgain()).toBe(200)

  const now = performance.now()
  vi.spyOn(performance, 'now').mockImplementation(() => now + 6_000)
  expect((await ask('/status')).status).toBe(503)
  await eventually(() => !isIdle())
})
