import { setImmediate } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { JOBS_PER_TURN, Pacer } from '../../../adapters/client/serve/pacer.ts'

it('a crowd is served in order over several turns, without those that have left', async () => {
  const clients = new Set(Array(3 * JOBS_PER_TURN).keys())
  const served: number[] = []
  new Pacer().forEach(clients, (client) => served.push(client))
  expect(served).toHaveLength(JOBS_PER_TURN)
  await setImmediate()
  expect(served).toHaveLength(2 * JOBS_PER_TURN)
  clients.delete(2 * JOBS_PER_TURN)
  await setImmediate()
  expect(served).toEqual([...clients])
})
