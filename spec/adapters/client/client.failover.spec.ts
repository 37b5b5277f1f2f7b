import { firstValueFrom, from, lastValueFrom, mergeMap, retry, toArray } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { clientOf, TestCluster, Wire } from './harness.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

/** The results of n commands that add 1 each. */
const counts = (n: number) => Array.from({ length: n }, (_, i) => `counted to ${i + 1}`)

const numberIn = (text: string): number => Number(/\d+$/.exec(text)![0])

describe('a command is applied once', () => {
  it('each command gets its own result, whatever happens to the leader', async () => {
    const sites = await TestCluster.open()
    const client = sites.client({ maxInFlight: 16 })
    const leader = await sites.leader()
    let answered = 0
    const results = await lastValueFrom(
      from(Array.from({ length: 600 }, () => 1)).pipe(
        mergeMap(async (one) => {
          const { result } = await firstValueFrom(client.propose(one))
          if (++answered === 200) leader.stop()
          return result
        }, 64),
        toArray(),
      ),
    )
    expect(results.sort((a, b) => numberIn(a) - numberIn(b))).toEqual(counts(600))
    expect(await firstValueFrom(client.query('count'))).toBe(600)
  })

  it('a command is applied once when its result is lost on the way', async () => {
    const sites = await TestCluster.open('a')
    const wire = await Wire.to(sites.addresses[0]!)
    const client = clientOf({ servers: [wire.address] })
    await firstValueFrom(client.propose(1))
    wire.isDeaf = true
    const answer = firstValueFrom(client.propose(1))
    const { node } = sites.all[0]!
    await eventually(() => node.history(1).length === 2 || undefined)
    wire.isDeaf = false
    wire.cut()
    expect(await answer).toMatchObject({ result: 'counted to 2' })
    expect(await firstValueFrom(client.query('count'))).toBe(2)
    expect(wire.connections).toBe(2)
  })

  it('a command is applied once when it is retried after a timeout', async () => {
    const sites = await TestCluster.open('a')
    const wire = await Wire.to(sites.addresses[0]!)
    const client = clientOf({ servers: [wire.address] })
    await firstValueFrom(client.propose(1))
    wire.isDeaf = true
    const proposal$ = client.propose(1, { timeout: 100 })
    await expect(firstValueFrom(proposal$)).rejects.toMatchObject({
      code: 'timeout',
      outcome: 'unknown',
    })
    wire.isDeaf = false
    wire.cut()
    expect(await firstValueFrom(proposal$.pipe(retry()))).toMatchObject({ result: 'counted to 2' })
    expect(await firstValueFrom(proposal$)).toMatchObject({ result: 'counted to 2' })
    expect(await firstValueFrom(client.query('count'))).toBe(2)
  })

  it('a command is applied once after its session has expired, if no attempt took effect', async () => {
    const sites = await TestCluster.open('a', {}, { maxSessions: 1 })
    const [first, second] = [sites.client(), sites.client()]
    await firstValueFrom(first.propose(1))
    await firstValueFrom(second.propose(1))
    expect(await firstValueFrom(first.propose(1))).toMatchObject({ result: 'counted to 3' })
  })
})

it('clients follow the leadership when it is transferred', async () => {
  const sites = await TestCluster.open()
  const client = sites.client()
  await firstValueFrom(client.propose(1))
  const before = await sites.leader()
  const after = await sites.follower()
  await firstValueFrom(before.node.transfer(after.id))
  expect(await firstValueFrom(client.propose(1))).toMatchObject({ result: 'counted to 2' })
})

describe('a request that reaches a stopping leader goes to the next one', () => {
  async function clientThatStopsTheLeader(check: 'command' | 'query') {
    let isStopping = false
    const sites: TestCluster = await TestCluster.open('abc', (id) => ({
      allow: {
        command: () => true,
        query: () => true,
        [check]: () => {
          if (!isStopping) void sites.all.find((site) => site.id === id)!.node.stop()
          return (isStopping = true)
        },
      },
    }))
    return sites.client()
  }

  it('commands are applied once, in their order', async () => {
    const client = await clientThatStopsTheLeader('command')
    const results = await Promise.all([client.apply(1), client.apply(1), client.apply(1)])
    expect(results).toEqual(counts(3))
    expect(await client.read('count')).toBe(3)
  })

  it('a query is answered', async () => {
    const client = await clientThatStopsTheLeader('query')
    await client.apply(2)
    expect(await client.read('count')).toBe(2)
  })
})

it('a server that answers too late has not refused the client, which tries it again', async () => {
  const sites = await TestCluster.open('a')
  const wire = await Wire.to(sites.addresses[0]!)
  wire.isDeaf = true
  const short = { helloTimeout: 50, connectTimeout: 50, backoff: [1, 5] as const }
  const client = clientOf({ servers: [wire.address], ...short })
  const answer = firstValueFrom(client.propose(1))
  await eventually(() => wire.connections > 2 || undefined)
  wire.isDeaf = false
  expect(await answer).toMatchObject({ result: 'counted to 1' })
})
