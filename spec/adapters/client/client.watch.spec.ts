import { firstValueFrom, map, take, toArray } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { Compacted } from '../../../lib/protocol/errors.ts'
import type { Client } from '../../../adapters/client.ts'
import { clientOf, TestCluster, Wire } from './harness.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

type Counter = Client<number, string, string, number>

/** Collects all commands from an index on. */
function watching(client: Counter, from = 1) {
  const seen: number[] = []
  const indexes: number[] = []
  const state: { error?: unknown; isOver: boolean } = { isOver: false }
  const subscription = client.commits(from).subscribe({
    next: ({ index, command }) => {
      seen.push(command)
      indexes.push(index)
    },
    error: (error: unknown) => (state.error = error),
    complete: () => (state.isOver = true),
  })
  return { seen, indexes, state, subscription }
}

const proposeAll = async (client: Counter, commands: readonly number[]) => {
  for (const command of commands) await firstValueFrom(client.propose(command))
}

describe('a watch', () => {
  it('commits say whether their command failed', async () => {
    const client = (await TestCluster.open('a')).client()
    await expect(proposeAll(client, [1, 1000])).rejects.toThrow('too much')
    await proposeAll(client, [2])
    const commits = await firstValueFrom(client.commits(1).pipe(take(3), toArray()))
    expect(commits.map(({ ok }) => ok)).toEqual([true, false, true])
  })

  it('a watch that has ended frees its place on the server', async () => {
    const client = (await TestCluster.open('a', { maxRequests: 1 })).client()
    await proposeAll(client, [1])
    await firstValueFrom(client.commits(1))
    expect(await client.read('count')).toBe(1)
  })

  it('a watch emits past events first, then new ones', async () => {
    const client = (await TestCluster.open('a')).client()
    await proposeAll(client, [1, 2, 3])
    const past$ = client.commits(1).pipe(
      map(({ command }) => command),
      take(3),
      toArray(),
    )
    expect(await firstValueFrom(past$)).toEqual([1, 2, 3])
    const { seen } = watching(client)
    await eventually(() => seen.length === 3 || undefined)
    await proposeAll(client, [4, 5])
    await eventually(() => seen.length === 5 || undefined)
    expect(seen).toEqual([1, 2, 3, 4, 5])
  })

  it('a watch emits each event once when its connection is lost again and again', async () => {
    const machine = { initial: 0, apply: (n: number) => [n + 1, 'written'] as const }
    const sites = await TestCluster.open('a', {}, { machine })
    const wire = await Wire.to(sites.addresses[0]!)
    const writer = sites.client()
    wire.cutAfter = 100_001
    const { seen } = watching(clientOf({ servers: [wire.address], backoff: [1, 5] }))
    const commands = Array.from({ length: 500 }, (_, i) => `${i} ${'x'.repeat(1000)}` as never)
    await Promise.all(commands.map((item) => firstValueFrom(writer.propose(item))))
    await eventually(() => seen.length >= commands.length || undefined)
    expect(seen).toEqual(commands)
    expect(wire.connections).toBeGreaterThan(5)
  })

  it('a watch moves to another server when its own stops', async () => {
    const sites = await TestCluster.open()
    const client = sites.client()
    const { seen, state } = watching(client)
    await proposeAll(client, [1, 2])
    await eventually(() => seen.length === 2 || undefined)
    ;(await sites.leader()).stop()
    await proposeAll(client, [3, 4])
    await eventually(() => seen.length === 4 || undefined)
    expect(seen).toEqual([1, 2, 3, 4])
    client.close()
    expect(state).toEqual({ isOver: true })
  })

  it('a watch errors when the log begins after its first index', async () => {
    const sites = await TestCluster.open('a', {}, { snapshotTailBytes: 0 })
    const client = sites.client()
    await proposeAll(client, [1, 2, 3])
    await firstValueFrom(sites.all[0]!.node.snapshot())
    const compacted = await eventually(() => {
      const { state } = watching(client)
      return eventually(() => state.error as Error | undefined)
    })
    expect(compacted).toBeInstanceOf(Compacted)
  })

  it.each([
    ['shorter', []],
    ['longer', [4, 5, 6, 7, 8]],
  ])('a watch errors when a new cluster with a %s log takes the address', async (_, commands) => {
    const [old, fresh] = [await TestCluster.open('a'), await TestCluster.open('a')]
    await proposeAll(old.client(), [1, 2, 3])
    await proposeAll(fresh.client(), commands)
    const wire = await Wire.to(old.addresses[0]!)
    const client = clientOf({ servers: [wire.address], backoff: [1, 5] })
    const { seen, state } = watching(client)
    await eventually(() => seen.length === 3 || undefined)
    wire.moveTo(fresh.addresses[0]!)
    expect(await eventually(() => state.error)).toBeInstanceOf(Compacted)
    expect(seen).toEqual([1, 2, 3])
    const again = watching(client)
    await proposeAll(client, [9])
    await eventually(() => again.seen.includes(9) || undefined)
    expect(again.seen).toEqual([...commands, 9])
  })

  it('a watch ends at the server, too, when nobody is subscribed any more', async () => {
    const sites = await TestCluster.open('a')
    const client = sites.client()
    const { seen, subscription } = watching(client)
    await proposeAll(client, [1])
    await eventually(() => seen.length === 1 || undefined)
    const other = watching(client)
    await eventually(() => other.seen.length === 1 || undefined)
    subscription.unsubscribe()
    await proposeAll(client, [2])
    await eventually(() => other.seen.length === 2 || undefined)
    expect(seen).toEqual([1])
  })

  it('a watch errors when the servers have no such topic', async () => {
    const client = (await TestCluster.open('a')).client()
    await expect(firstValueFrom(client.watch('anything'))).rejects.toMatchObject({
      code: 'rejected',
      reason: 'this server has no topics to watch',
    })
  })
})
