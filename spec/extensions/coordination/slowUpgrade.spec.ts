import { delay, pipe } from 'rxjs'
import { combine } from 'rxraft'
import { coordinate, coordination, type Queue } from 'rxraft/coordination'
import { memory } from 'rxraft/storage/memory'
import { expect, it, onTestFinished } from 'vitest'
import { VirtualCluster } from '../../support/virtualCluster.ts'

type Call = (queue: Queue<number>) => Promise<unknown>

const CALLS: [string, Call][] = [
  ['setSchedule', (queue) => queue.setSchedule('x', { every: 3_600_000 }, 1)],
  ['setMaxRunning', (queue) => queue.setMaxRunning(1)],
  ['removeAll', (queue) => queue.removeAll('done')],
  ['remove by once', (queue) => queue.remove({ once: 'x' })],
  ['add with replace', (queue) => queue.add(1, { once: 'x', replace: true })],
]

it.each(CALLS)(
  '%s times out while a new cluster is slow to switch its rules, and works later',
  async (_, call) => {
    const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
    onTestFinished(servers.stop)
    const storage = pipe(delay(700, servers.clock), memory())
    const node = servers.restart('a', {
      members: ['a'],
      machine: combine(coordination),
      storage,
    })
    servers.pass(5000)
    const queue = coordinate(node, { timeout: 1000 }).queue<number>('q')
    // Calls at the same time must not count as many attempts.
    const outcomes = await servers.settle(
      Promise.allSettled(Array.from({ length: 10 }, () => call(queue))),
    )
    for (const outcome of outcomes)
      expect(outcome).toMatchObject({
        reason: { code: 'timeout', outcome: 'none', retryable: true },
      })
    await servers.settle(call(coordinate(node).queue('q')))
  },
)
