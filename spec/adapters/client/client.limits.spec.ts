import { firstValueFrom, NEVER, type Observable } from 'rxjs'
import { expect, it } from 'vitest'
import { FRAME_OVERHEAD } from '../../../adapters/client/protocol/frameLimit.ts'
import { createPools, RequestMemory } from '../../../adapters/client/serve/requestMemory.ts'
import { clientOf, TestCluster, Wire, type counter } from './harness.ts'

const FRAME = 64 * 1024
const SMALL_FRAMES = { maxFrameBytes: FRAME }
const LONG = 'x'.repeat(FRAME)
/** Short on the wire, and large once decoded. */
const BULKY = Array<object>(10_000).fill({ 1000: 1 })

/** A number asks for a text of that length, and a negative one for such an error. */
function respond(request: unknown): string {
  if (typeof request !== 'number') return ''
  if (request < 0) throw new Error('x'.repeat(-request))
  return 'x'.repeat(request)
}

const machine = {
  initial: 0,
  apply: (count: number, command: unknown) => [count + 1, respond(command)],
  query: (_: number, query: unknown) => respond(query),
} as unknown as typeof counter

const watch = (topic: unknown) => ({
  from: 1,
  grown$: NEVER,
  read: (from: number) => ({
    items: from > 1 ? [] : [{ index: 1, item: respond(topic) }],
    next: 2,
  }),
})

type Method = 'propose' | 'query' | 'liveQuery' | 'watch' | 'commits'
type Limits = Partial<Record<'server' | 'client' | 'node', object>>

async function open(limits: Limits) {
  const servers = await TestCluster.open(
    'a',
    { watch, ...limits.server },
    { machine, ...limits.node },
  )
  const wire = await Wire.to(servers.addresses[0]!)
  const client = clientOf({ servers: [wire.address], idleTimeout: 600_000, ...limits.client })
  const call = (method: Method, value: unknown): Promise<unknown> =>
    firstValueFrom(client[method](value as never) as Observable<unknown>)
  return { client, wire, call, node: servers.all[0]!.node }
}

const SERVER = { server: SMALL_FRAMES }
const CLIENT = { client: SMALL_FRAMES }
const TOO_LARGE = 'command-too-large'

it.each<[Method, string, string, Limits, unknown]>([
  ['propose', TOO_LARGE, 'at most 2000', { node: { maxCommandBytes: 2000 } }, LONG],
  ['propose', TOO_LARGE, "raise the server's maxFrameBytes", SERVER, LONG],
  ['query', TOO_LARGE, "raise the server's maxFrameBytes", SERVER, LONG],
  ['liveQuery', TOO_LARGE, "raise the server's maxFrameBytes", SERVER, LONG],
  ['watch', TOO_LARGE, "raise the server's maxFrameBytes", SERVER, LONG],
  ['propose', 'result-lost', "raise the client's maxFrameBytes", CLIENT, FRAME],
  ['query', TOO_LARGE, "raise the client's maxFrameBytes", CLIENT, FRAME],
  ['liveQuery', TOO_LARGE, "raise the client's maxFrameBytes", CLIENT, FRAME],
  ['watch', TOO_LARGE, "raise the client's maxFrameBytes", CLIENT, FRAME],
  ['commits', TOO_LARGE, "raise the client's maxFrameBytes", CLIENT, 1],
  ['propose', 'command-failed', 'xxx…', CLIENT, -FRAME],
  ['query', 'failed', 'xxx…', CLIENT, -FRAME],
  ['query', TOO_LARGE, 'memory once decoded', {}, BULKY],
  ['liveQuery', TOO_LARGE, 'memory once decoded', {}, BULKY],
  ['watch', TOO_LARGE, 'memory once decoded', {}, BULKY],
])(
  '%s fails for good with %s, "%s", and harms no other call',
  async (method, code, text, limits, value) => {
    const { client, wire, call, node } = await open(limits)
    if (method === 'commits') await node.apply(LONG as never)
    const message: unknown = expect.stringContaining(text)
    // The first round opens the session.
    for (let round = 0; round < 2; round++) {
      const calls = [call(method, value), client.apply(1), call('query', 2)]
      expect(await Promise.allSettled(calls)).toMatchObject([
        { reason: { code, message, retryable: false } },
        { value: 'x' },
        { value: 'xx' },
      ])
    }
    expect(wire.connections).toBe(1)
    if (!text.startsWith('raise')) return
    const larger = { maxFrameBytes: 2 * FRAME }
    const raised = await open({ server: larger, client: larger })
    await raised.node.apply(LONG as never)
    await raised.call(method, value)
  },
)

it('values at the limit of a frame pass behind other requests of the same turn', async () => {
  const { client, wire, call } = await open({ ...SERVER, ...CLIENT })
  await client.apply(1)
  client.announce!(LONG)
  const longest = FRAME - FRAME_OVERHEAD - 3
  const values = ['x'.repeat(20_000), 'x'.repeat(longest), 20_000, longest]
  for (const method of ['propose', 'query'] as const)
    await Promise.all(values.map((value) => call(method, value)))
  expect(wire.connections).toBe(1)
})

it('a call beyond maxRequests is retryable, and passes once a stream has ended', async () => {
  const { client, wire } = await open({ server: { maxRequests: 1 } })
  await client.read('')
  const stream = client.watch(1).subscribe()
  const error = { code: 'overloaded', retryable: true, outcome: 'none' }
  await expect(client.read('', { timeout: 1_000 })).rejects.toMatchObject(error)
  stream.unsubscribe()
  expect([await client.apply(1), wire.connections]).toEqual(['x', 1])
})

it('a request whose parts together never fit into the memory is not retryable', () => {
  const pools = createPools()
  const reserve = RequestMemory.prototype.reserve.bind(new RequestMemory(pools))
  reserve(1, 'command', pools.command!.limit)
  expect(() => reserve(1, 'command', 5_000)).toThrow(expect.objectContaining({ code: TOO_LARGE }))
})
