import { expect, it } from 'vitest'
import { createWorld, record } from './world.ts'

/** The workers line up in their order. */
function idle(count: number, concurrency: number, ms = 1) {
  const world = createWorld({ latency: ms })
  const handle = () => world.after(50)
  const workers = Array.from({ length: count }, (_, i) => {
    const worker = record(
      world
        .on('abc'[i % 3]!)
        .queue('q')
        .work(handle, { concurrency }),
    )
    world.pass(count > 3 ? 10 : 300)
    return worker
  })
  world.pass(300)
  return { ...world, workers, queue: world.a.queue('q') }
}

it.each([
  [1, 1, 1],
  [2, 1, 1],
  [3, 1, 1],
  [3, 10, 1],
  [3, 1, 20],
  [30, 1, 1],
])(
  'a job costs two requests with %i idle workers, concurrency %i, links of %i ms',
  (count, slots, ms) => {
    const { queue, workers, servers, pass } = idle(count, slots, ms)
    const commits = record(servers.node('a').commits$)
    for (let value = 0; value < 6; value++) {
      void queue.add(value)
      pass(400)
    }
    const requests = commits.values.filter(({ command }) => command[1].type === 'work')
    expect(requests).toHaveLength(2 * 6)
    expect(workers.filter(({ values }) => values.length > 0)).toHaveLength(Math.min(count, 6))
  },
)
