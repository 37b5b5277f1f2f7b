import { Packr } from 'msgpackr'
import { firstValueFrom, NEVER } from 'rxjs'
import { expect, it, vi } from 'vitest'
import { createPools, RequestMemory } from '../../../adapters/client/serve/requestMemory.ts'
import { bytes, msgpack } from '../../../lib/codec.ts'
import { MAX_MEMORY } from '../../../lib/codec/memory.ts'
import { doubled, repeated } from '../../lib/codec/large.ts'
import { TestCluster } from './harness.ts'

const MIB = 1024 * 1024
const TOO_LARGE = { code: 'command-too-large', outcome: 'none' }

/** Sends bytes as they are, as a client of an earlier version does with any value. */
const senderOf = (sites: TestCluster) => {
  const client = sites.client({ codec: bytes as never })
  return (encoded: Uint8Array) => firstValueFrom(client.propose(encoded as never))
}

it('a server does not decode a command that is too long', async () => {
  const decode = vi.fn(() => 1)
  const sites = await TestCluster.open('a', {}, { codec: { ...msgpack(), decode } })
  const send = senderOf(sites)
  const error = { ...TOO_LARGE, size: MIB + 1, limit: MIB }
  await expect(send(new Uint8Array(MIB + 1))).rejects.toMatchObject(error)
  expect(decode).not.toHaveBeenCalled()
  expect(await send(new Uint8Array(MIB))).toMatchObject({ result: 'counted to 1' })
})

it('a codec that calls the default one refuses what would fill the memory, and shared references', async () => {
  const inner = msgpack<number>()
  const codec = { ...inner, decode: (all: Uint8Array) => inner.decode(all.subarray(0)) }
  const sites = await TestCluster.open('a', {}, { codec })
  const send = senderOf(sites)
  await expect(send(repeated(30_000, [...inner.encode({ 1000: 1 } as never)]))).rejects.toThrow(
    `the command takes over ${MAX_MEMORY} bytes of memory once decoded`,
  )
  const shared = new Packr({ structuredClone: true }).pack(doubled(40, (x) => [x, x]))
  await expect(send(shared)).rejects.toMatchObject({ code: 'not-replicable', outcome: 'none' })
  expect(await send(inner.encode(1))).toMatchObject({ result: 'counted to 1' })
})

it('a server refuses a question or a topic that would fill the memory', async () => {
  const watch = vi.fn(() => ({ from: 1, grown$: NEVER, read: () => ({ items: [], next: 1 }) }))
  const client = (await TestCluster.open('a', { watch })).client()
  const large = Array<object>(10_000).fill({ 1000: 1 })
  const error = { ...TOO_LARGE, limit: 64 * MIB }
  await expect(firstValueFrom(client.query(large as never))).rejects.toMatchObject(error)
  await expect(firstValueFrom(client.watch(large))).rejects.toMatchObject(error)
  expect(watch).not.toHaveBeenCalled()
})

it('large questions wait for each other, and all get their answers', async () => {
  const sites = await TestCluster.open('a')
  const client = sites.client()
  const large = Array<object>(3_000).fill({ 1000: 1 })
  const answers = [1, 2, 3].map(() => firstValueFrom(client.query(large as never)))
  expect(await Promise.all(answers)).toEqual([0, 0, 0])
  expect(await firstValueFrom(client.query('x'.repeat(2 * MIB)))).toBe(0)
})

it('clients share the memory for requests, and reads leave that of commands alone', () => {
  const pools = createPools()
  const [one, other] = [new RequestMemory(pools), new RequestMemory(pools)]
  one.reserve(1, 'topic', 32 * MIB)
  one.reserve(1, 'topic', 32 * MIB)
  expect(() => other.reserve(1, 'question', MIB)).toThrow('requests in flight take')
  other.reserve(1, 'question', 4096)
  other.reserve(2, 'command', MAX_MEMORY)
  one.releaseAll()
  other.release(2)
  expect(Object.values(pools).map(({ used }) => used)).toEqual([0, 0, 0])
})
