import { beforeEach, expect, it } from 'vitest'
import { tokenOf, tokenProtocol } from '../../../adapters/client/protocol/token.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { clientOf, dialOnce, TestCluster, useWireHere, Wire } from './harness.ts'

beforeEach(() => useWireHere('ws'))

async function open() {
  const seen: (string | undefined)[] = []
  const sites = await TestCluster.open('a', { checkRequest: (it) => void seen.push(tokenOf(it)) })
  return { seen, address: sites.addresses[0]! }
}

const ASCII = String.fromCharCode(...Array.from({ length: 94 }, (_, i) => 33 + i))

it('a token of any printable ASCII arrives as it is', async () => {
  const { seen, address } = await open()
  const tokens = ['eyJhbGc.eyJzdWI-_.c2ln', 'a+b/c==', '%2f%', ASCII]
  for (const token of tokens) await dialOnce(address, { token })
  expect(seen).toEqual(tokens)
})

it('a token that 0.6 could send keeps its subprotocol', () => {
  expect(tokenProtocol('aZ0_.~+-')).toBe('rxraft.token.aZ0_.~+-')
})

it('a function is asked for the token at each connection, also after it has thrown', async () => {
  const { seen, address } = await open()
  const wire = await Wire.to(address)
  let count = 0
  const token = () =>
    ++count === 1 ? Promise.reject(new Error('offline')) : Promise.resolve(`t${count}`)
  await clientOf({ servers: [wire.address], token, backoff: [1, 10] }).apply(1)
  wire.cut()
  await eventually(() => seen.length === 2)
  expect(seen).toEqual(['t2', 't3'])
})

it('a client whose function returns nothing connects without a token', async () => {
  const { seen, address } = await open()
  for (const nothing of [undefined, null, '']) await dialOnce(address, { token: () => nothing })
  expect(seen).toEqual([undefined, undefined, undefined])
})

it.each([
  ['throws', () => JSON.parse('') as string, 'peer-unreachable', 'threw an error: Unexpected end'],
  ['hangs', () => new Promise<never>(() => {}), 'peer-unreachable', 'not answered within 10 ms'],
  ['returns two words', () => 'Bearer hidden', 'peer-refused', "without 'Bearer '"],
  ['returns an object', () => ({ token: 'hidden' }) as never, 'peer-refused', 'returned no token'],
])('a function `token` that %s is named as the cause', async (_, token, code, text) => {
  const failure = await dialOnce((await open()).address, { token, connectTimeout: 10 })
  expect(failure?.code).toBe(code)
  expect(failure?.message).toContain(text)
  expect(failure?.message).not.toContain('hidden')
})
