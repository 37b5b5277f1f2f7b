// What an application begins when it wakes. A paused lane stands for its hang, and threads.spec.ts has a real one.
import { NEVER, noop, type Observable } from 'rxjs'
import type { RaftNode } from 'rxraft'
import { whileLeader } from 'rxraft/operators'
import { describe, expect, it, onTestFinished } from 'vitest'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { handleOf } from './inProcess.ts'

type Node = RaftNode<unknown, unknown>

const HANDLERS: Record<string, (node: Node, work: () => Observable<never>) => Observable<unknown>> =
  {
    consume: (node, work) => node.consume('copy', work, { after: 0 }),
    'whileLeader(node, work)': (node, work) => whileLeader(node, work),
    'whileLeader(work)': (node, work) => node.role$.pipe(whileLeader(work)),
  }

/** `a` has become the leader and has committed a command, while its application hangs. */
function hanging(handler: string) {
  const servers = new VirtualCluster<null, unknown, unknown>()
  const { clock, pass } = servers
  const members = [...'abc']
  const machine = { initial: null, apply: (): [null, null] => [null, null] }
  for (const [i, id] of members.entries())
    servers.add(id, { members, machine, electionTimeout: [150, 300], random: () => (2 - i) / 3 })
  members.forEach(servers.start)
  onTestFinished(servers.stop)
  const { node, toApplication, pause } = handleOf(servers.node('a'), {}, (it) => clock.schedule(it))
  const seen = { starts: 0 }
  HANDLERS[handler]!(node as unknown as Node, () => (seen.starts++, NEVER)).subscribe({
    error: noop,
  })
  pass(400)
  toApplication.isPaused = true
  const transfer = (from: string, to: string) => servers.node(from).transfer(to).subscribe()
  transfer('c', 'a')
  pass(100)
  servers.node('a').propose(1).subscribe()
  pass(100)
  const wake = async (): Promise<number> => {
    toApplication.isPaused = false
    toApplication.drain()
    await servers.advance(2000, 200)
    return seen.starts
  }
  return { servers, pass, pause, transfer, wake }
}

type Event = (world: ReturnType<typeof hanging>) => unknown

describe.each(Object.keys(HANDLERS))(
  'an application that wakes from a hang, with %s,',
  (handler) => {
    it.each<[string, Event]>([
      ['a transfer', ({ transfer, pass }) => (transfer('a', 'b'), pass(100))],
      ['a partition', ({ servers, pass }) => (servers.partition([['a']]), pass(2000))],
      ['the end of its node', ({ servers, pass }) => (servers.crash('a'), pass(1))],
      [
        'a pause, after which no majority follows its node',
        ({ servers, pause }) => (servers.partition([['a']]), pause()),
      ],
    ])('begins nothing after %s', async (_, event) => {
      const world = hanging(handler)
      event(world)
      expect(await world.wake()).toBe(0)
    })

    it.each<[string, Event]>([
      ['nothing has happened', noop],
      ['its node has paused, and still leads', ({ pause }) => pause()],
      [
        'its node leads again',
        ({ transfer, pass }) => (transfer('a', 'b'), pass(100), transfer('b', 'a'), pass(100)),
      ],
    ])('begins once if %s', async (_, event) => {
      const world = hanging(handler)
      event(world)
      expect(await world.wake()).toBe(1)
    })
  },
)
