import { pathToFileURL } from 'node:url'
import { noop, type Subscription } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { memory, memoryDisk } from '../../adapters/storage/memory.ts'
import { latency, network } from '../../adapters/transport/memory.ts'
import { raft } from '../../node/main.ts'
import { SimulatedDatabase } from '../../tools/simulator/durable/simulatedDatabase.ts'
import { VirtualClock } from '../../tools/simulator/time/virtualClock.ts'
import { store, type StoreNode } from '../../tools/simulator/workload/store.ts'
import { append } from '../node/machines/durable/support.ts'
import { brief, collect } from '../node/streams/support.ts'
import { released } from '../../tools/rig/released.ts'

const bundle = pathToFileURL(await released('operators/engine/index.ts', '0.2')).href
const { raft: oldRaft } = (await import(bundle)) as { raft: typeof raft }

/** Three servers in virtual time, which keep their data from one release to the next. `a` leads first. */
function mixedCluster(isDurable: boolean, snapshotTailBytes: number) {
  const clock = new VirtualClock()
  const net = network({ scheduler: clock, link: () => latency(1, clock) })
  const members = ['a', 'b', 'c']
  const data = members.map(() => ({ disk: memoryDisk(), database: new SimulatedDatabase() }))
  const running = new Map<string, Subscription>()
  const pass = (): void => clock.runUntil(clock.now() + 1000)
  const start = (id: string, create: typeof raft): StoreNode => {
    running.get(id)?.unsubscribe()
    const { disk, database } = data[members.indexOf(id)]!
    const options = {
      id,
      members,
      snapshotTailBytes,
      storage: memory(disk),
      transport: net.join(id),
    }
    const timed = {
      ...options,
      scheduler: clock,
      turnScheduler: clock,
      random: () => members.indexOf(id) / 3,
      // As in production, the first leader then learns of an older member.
      ...(create === raft && { shortcuts: true }),
    }
    const node = isDurable
      ? create({ ...timed, machine: database.machine() })
      : create({ ...timed, machine: store })
    running.set(id, node.connect())
    pass()
    return node
  }
  const write = (node: StoreNode, value: string): void => {
    node.submit(append(value), { applied: noop, failed: noop })
    pass()
  }
  return { start, pass, write }
}

const listOf = (node: StoreNode) => collect(node.query('list', { consistency: 'stale' }))[0]

describe.each([false, true])('beside servers of 0.2 (durable: %s)', (isDurable) => {
  it('a consumer harms none of them, and continues after one has led', () => {
    const { start, pass, write } = mixedCluster(isDurable, 0)
    const [a, b] = [start('a', raft), start('b', oldRaft)]
    const [sent, seenByOld] = [collect(a.consume('mailer', noop), brief), collect(b.commits$)]
    write(a, 'x')
    collect(a.snapshot())
    const c = start('c', oldRaft)
    collect(a.transfer('c'))
    pass()
    write(c, 'y')
    expect(sent).toHaveLength(1)
    collect(c.transfer('a'))
    pass()
    expect(sent).toEqual([append('x'), append('y')])
    expect(seenByOld).toHaveLength(2)
    expect([start('a', oldRaft), b, c].map(listOf)).toEqual(['xy', 'xy', 'xy'])
  })

  it('their entries count as neither failed nor successful, so a projection resets', () => {
    const { start, pass, write } = mixedCluster(isDurable, 1024)
    const [a, , c] = [start('a', oldRaft), start('b', oldRaft), start('c', oldRaft)]
    write(a, 'x')
    collect(c.snapshot())
    pass()
    const upgraded = start('c', raft)
    // Servers of 0.2 let the 2 s for the check of its start pass.
    pass()
    pass()
    const seen = collect(upgraded.follow({ after: 0, query: 'list' }), brief)
    write(a, 'y')
    expect(seen).toEqual(['="x"', append('y')])
    expect(upgraded.history(1).map(({ ok }) => ok)).toEqual([undefined, true])
  })
})
