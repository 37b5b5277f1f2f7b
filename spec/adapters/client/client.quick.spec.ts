import { firstValueFrom, from, lastValueFrom, mergeMap, toArray } from 'rxjs'
import { expect, it } from 'vitest'
import { CommandFailed, CommandTooLarge, RaftError } from '../../../lib/protocol/errors.ts'
import {
  ClientClosed,
  ServerError,
  InvalidRequest,
} from '../../../adapters/client/protocol/errors.ts'
import type { Codec } from '../../../lib/codec.ts'
import { TestCluster, Wire } from './harness.ts'

it('a command is applied, and its result is emitted', async () => {
  const sites = await TestCluster.open()
  const client = sites.client()
  expect(await firstValueFrom(client.propose(2))).toMatchObject({ result: 'counted to 2' })
  expect(await firstValueFrom(client.propose(3))).toMatchObject({ result: 'counted to 5' })
  expect(await firstValueFrom(client.query('count'))).toBe(5)
})

it('a projection maps the result, and the Observable errors with what it throws', async () => {
  const client = (await TestCluster.open()).client()
  const project = ({ result }: { readonly result: string }) => result.length
  expect(await firstValueFrom(client.propose(2, { project }))).toBe('counted to 2'.length)
  const broken$ = client.propose(3, {
    project: () => {
      throw new RangeError('cannot be made')
    },
  })
  await expect(firstValueFrom(broken$)).rejects.toThrow(new RangeError('cannot be made'))
  expect(await firstValueFrom(client.query('count'))).toBe(5)
})

it('all subscribers to one proposal, early and late, get the result of the same command', async () => {
  const client = (await TestCluster.open()).client()
  const counted$ = client.propose(2)
  const heard: unknown[] = []
  const left = counted$.subscribe(() => heard.push('left'))
  const first = firstValueFrom(counted$)
  const second = firstValueFrom(counted$)
  left.unsubscribe()
  const proposed = await first
  expect(await second).toEqual(proposed)
  expect(await firstValueFrom(counted$)).toEqual(proposed)
  expect(heard).toEqual([])
  expect(await firstValueFrom(client.query('count'))).toBe(2)
})

it('results use the codec of both ends, and one that cannot be decoded ends the connection', async () => {
  const results: Codec<string> = {
    encode: (text) => new TextEncoder().encode(text.toUpperCase()),
    decode: (bytes) => `heard ${new TextDecoder().decode(bytes)}`,
  }
  const sites = await TestCluster.open('a', { results })
  const client = sites.client({ results })
  const { result } = await firstValueFrom(client.propose(2))
  expect(result).toBe('heard COUNTED TO 2')
  expect(await firstValueFrom(client.query('count'))).toBe(2)
  const deaf = sites.client({ timeout: 300 })
  await expect(firstValueFrom(deaf.propose(3))).rejects.toMatchObject({
    code: 'timeout',
    outcome: 'unknown',
  })
  expect(await firstValueFrom(client.query('count'))).toBe(5)
})

it('a thousand concurrent commands get their own results, in the order of proposing', async () => {
  const client = (await TestCluster.open()).client()
  const ones = Array.from({ length: 1000 }, () => 1)
  const results = await lastValueFrom(
    from(ones).pipe(
      mergeMap((one) => client.propose(one)),
      toArray(),
    ),
  )
  expect(results.map(({ result }) => result)).toEqual(ones.map((_, i) => `counted to ${i + 1}`))
})

it('a client finds the leader through a follower that knows its address', async () => {
  const places = new Map<string, string>()
  const sites = await TestCluster.open('abc', { addressOf: (id) => places.get(id) })
  const leader = await sites.leader()
  places.set(leader.id, leader.address)
  const { address } = await sites.follower()
  const client = sites.client({ servers: [address] })
  expect(await firstValueFrom(client.propose(1))).toMatchObject({ result: 'counted to 1' })
  expect(await firstValueFrom(client.query('count'))).toBe(1)
})

it('a client does not ask a follower that does not forward', async () => {
  const sites = await TestCluster.open('abc', { forward: false })
  const { address } = await sites.follower()
  const { id } = await sites.leader()
  const client = sites.client({ servers: [address], timeout: 200 })
  await expect(firstValueFrom(client.propose(1))).rejects.toMatchObject({
    code: 'unreachable',
    outcome: 'none',
    message: `no leader within 200 ms: ${address}: says that ${id} leads. It does not forward commands, and this client has no address of the leader: list every server in \`servers\`, or give the servers \`addressOf\``,
  })
})

it('errors of a server arrive with their class and fields', async () => {
  const command = (by: number) => by >= 0 || 'it counts down'
  const sites = await TestCluster.open('a', { allow: { command } }, { maxCommandBytes: 100 })
  const client = sites.client()
  const failed = expect(firstValueFrom(client.propose(1000))).rejects
  await failed.toBeInstanceOf(CommandFailed)
  await expect(firstValueFrom(client.propose(1000))).rejects.toThrow('too much')
  await expect(firstValueFrom(client.propose(-1))).rejects.toThrow(InvalidRequest)
  await expect(firstValueFrom(client.propose('x'.repeat(101) as never))).rejects.toThrow(
    CommandTooLarge,
  )
  client.close()
  await expect(firstValueFrom(client.propose(1))).rejects.toThrow(ClientClosed)
})

it('a query errors with what the state machine throws', async () => {
  const machine = { initial: 0, apply: (n: number, by: number) => [n + by, 'x'] as const }
  const client = (await TestCluster.open('a', {}, { machine })).client()
  const answer = firstValueFrom(client.query('count'))
  await expect(answer).rejects.toBeInstanceOf(ServerError)
  await expect(answer).rejects.toThrow('the state machine has no query function')
})

it('a refusal by a check leaves the outcome unknown if an earlier attempt got no answer', async () => {
  class Closed extends RaftError {
    readonly code = 'closed-today'
  }
  let attempts = 0
  const command = (by: number) => {
    if (by === 0) return true
    return attempts++ === 0 ? (wire.cut(), true) : new Closed('come back tomorrow')
  }
  const sites = await TestCluster.open('a', { allow: { command } })
  await sites.leader()
  const wire: Wire = await Wire.to(sites.addresses[0]!)
  const client = sites.client({ servers: [wire.address] })
  // The first command only asks for a session, so its outcome would be known.
  await client.apply(0)
  for (const outcome of ['unknown', 'none']) {
    await expect(firstValueFrom(client.propose(1))).rejects.toMatchObject({
      kind: 'closed-today',
      outcome,
    })
  }
})
