import { setImmediate } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import { SecondCluster, UnknownMembers } from 'rxraft'
import { memory, memoryDisk, type MemoryDisk } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { pack } from '../../lib/protocol/batch.ts'
import { encodeMembers, initialConfiguration } from '../../lib/protocol/members.ts'
import { Prng } from '../../extensions/testing/prng.ts'
import { VirtualClock } from '../../tools/simulator/time/virtualClock.ts'
import { counter } from '../extensions/replica/support.ts'
import { raft } from '../support/standIn.ts'

const ABC = ['a', 'b', 'c']

function world() {
  const clock = new VirtualClock()
  const net = network({ scheduler: clock })
  const chance = new Prng(1, 'elections')
  const run = async (ms: number): Promise<void> => {
    for (let left = ms; left > 0; left -= 100) {
      clock.runUntil(clock.now() + 100)
      await setImmediate()
    }
  }
  const start = (id: string, members: readonly string[], disk = memoryDisk()) => {
    const node = raft({
      id,
      members,
      machine: counter,
      storage: memory(disk),
      transport: net.join(id),
      scheduler: clock,
      turnScheduler: clock,
      random: () => chance.next(),
      log: false,
    })
    const seen = { error: undefined as unknown, isLed: false, wasReady: false }
    node.leader$.subscribe({
      next: (leader) => (seen.isLed = leader !== undefined),
      error: (error: unknown) => Object.assign(seen, { error, isLed: false }),
    })
    const running = node.connect()
    node.ready().then(
      () => (seen.wasReady = true),
      () => undefined,
    )
    return Object.assign(seen, { node, running })
  }
  const written = async (server: ReturnType<typeof start>): Promise<void> => {
    await Promise.all([server.node.apply(1), run(2_000)])
  }
  const diskOfOne = async (): Promise<MemoryDisk> => {
    const disk = memoryDisk()
    const a = start('a', ['a'], disk)
    await written(a)
    a.running.unsubscribe()
    return disk
  }
  return { run, start, written, diskOfOne }
}

describe('a cluster of one whose `members` grow to three', () => {
  it.each([0, 4_000])('never makes servers ready that start %i ms after it', async (delay) => {
    const { run, start, diskOfOne } = world()
    const a = start('a', ABC, await diskOfOne())
    await run(delay)
    const others = [start('b', ABC), start('c', ABC)]
    await run(10_000)
    expect(a.error).toBeInstanceOf(UnknownMembers)
    expect(others.map(({ wasReady }) => wasReady)).toEqual([false, false])
    expect(others.find(({ error }) => error)?.error).toBeInstanceOf(SecondCluster)
  })

  it.each([
    ['is young', 0, true, true],
    ['has no commands', 70_000, false, true],
    ['is old and has commands', 70_000, true, false],
  ])('finds a second cluster that %s', async (_, age, hasCommands, stops) => {
    const { run, start, written, diskOfOne } = world()
    const disk = await diskOfOne()
    const others = [start('b', ABC), start('c', ABC)]
    await (hasCommands ? written(others[0]!) : run(2_000))
    await run(age)
    start('a', ABC, disk)
    await run(6_000)
    for (const { error, isLed } of others)
      expect([error instanceof SecondCluster, isLed]).toEqual([stops, !stops])
  })

  it('warns from a directory of version 0.1, which goes on alone', async () => {
    const { run, start } = world()
    const disk = memoryDisk()
    const bytes = pack([encodeMembers({ ...initialConfiguration(['a']), index: 1 })])
    const batches = [{ index: 1, term: 1, kind: 'members', count: 1, bytes } as const]
    disk.write({ type: 'save', sequence: 0, term: 1, vote: undefined, batches })
    const all = [start('a', ABC, disk), start('b', ABC), start('c', ABC)]
    await run(10_000)
    expect(all.map(({ wasReady }) => wasReady)).toEqual([true, false, false])
  })

  it('lets the others bootstrap with it once its directory is emptied', async () => {
    const { run, start, diskOfOne } = world()
    start('a', ABC, await diskOfOne())
    const b = start('b', ABC)
    await run(6_000)
    const a = start('a', ABC)
    await run(2_000)
    expect([a.isLed, b.isLed]).toEqual([true, true])
  })
})
