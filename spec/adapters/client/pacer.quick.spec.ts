import { Socket } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { JOBS_PER_TURN, Pacer } from '../../../adapters/client/serve/pacer.ts'
import { HandshakeLimiter } from '../../../adapters/net/handshakeLimiter.ts'

it('handshakes beyond 1,024 wait for their turn, and end with their listener', () => {
  const limiter = new HandshakeLimiter('clients')
  const sockets = Array.from({ length: 1_027 }, () => new Socket())
  const begun: number[] = []
  for (const [i, socket] of sockets.entries())
    limiter.whenFree(socket, () => limiter.tryAcquire(socket, undefined) && begun.push(i))
  sockets[1_024]!.destroy()
  limiter.releaseFor(sockets[0]!)()
  expect(begun.slice(1_023)).toEqual([1_023, 1_025])
  limiter.clear()
  expect(sockets[1_026]!.destroyed).toBe(true)
})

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
