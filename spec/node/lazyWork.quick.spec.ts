import { defer, noop, of, timer } from 'rxjs'
import { combine, defineMachine } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { VirtualCluster } from '../support/virtualCluster.ts'

type Handler = () => never

const HANDLERS: Record<string, (work: () => void) => () => unknown> = {
  'an Observable': (work) => () => defer(() => of(work())),
  'a promise of an Observable': (work) => () => Promise.resolve(defer(() => of(work()))),
  'a generator': (work) =>
    function* () {
      yield work()
    },
  'an async generator': (work) =>
    async function* () {
      yield await Promise.resolve(work())
    },
  'a promise of a generator': (work) => () =>
    Promise.resolve(HANDLERS['an async generator']!(work)()),
}

const app = defineMachine({
  initial: 0,
  commands: {
    add: (count) => [count + 1, null],
    fail: (() => Promise.reject(new Error('a secret'))) as never,
  },
})

function start() {
  const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
  onTestFinished(servers.stop)
  const machine = combine({ app, ...coordination }, { main: 'app' }) as never
  const node = servers.restart('a', { machine })
  return { servers, node, shop: coordinate(node) }
}

const CALLS: Record<string, (world: ReturnType<typeof start>, handle: Handler) => unknown> = {
  consume: ({ node }, handle) => node.consume('mailer', handle, { after: 0 }).subscribe(),
  'follow().run': ({ node }, handle) => node.follow().run(handle).subscribe(),
  'queue.work': ({ shop }, handle) => [
    shop.queue('q').work(handle).subscribe(),
    shop.queue('q').add(1),
  ],
  'lock.hold': ({ shop }, handle) => shop.lock('l').hold(handle).subscribe(),
  'lock.promises.hold': ({ shop }, handle) => shop.lock('l').promises.hold(handle),
  'leader.run': ({ shop }, handle) => shop.leader('l').run(handle).subscribe(),
  onStop: ({ node, servers }, handle) => [
    node.onStop(handle),
    timer(1500, servers.clock).subscribe(() => void node.stop()),
  ],
}

describe.each(Object.keys(CALLS))('%s runs the work of a handler that returns', (call) => {
  it.each(Object.keys(HANDLERS))('%s', async (kind) => {
    const world = start()
    const work = vi.fn(noop)
    CALLS[call]!(world, HANDLERS[kind]!(work) as Handler)
    await world.servers.settle(world.node.apply({ type: 'add' }))
    await world.servers.advance(2000, 50)
    expect(work).toHaveBeenCalled()
  })
})

it('an async command handler that throws fails its command, and leaves no unhandled rejection', async () => {
  const { servers, node } = start()
  const unhandled = vi.fn(noop)
  process.on('unhandledRejection', unhandled)
  onTestFinished(() => void process.off('unhandledRejection', unhandled))
  await expect(servers.settle(node.apply({ type: 'fail' }))).rejects.toThrow('apply is async')
  await new Promise(setImmediate)
  expect(unhandled).not.toHaveBeenCalled()
})
