import { firstValueFrom } from 'rxjs'
import type { Notice } from 'rxraft'
import { connect } from 'rxraft/kv'
import { expect, onTestFinished } from 'vitest'
import { freePorts } from '../../../../tools/rig/ports.ts'
import { clientOf, dialOnce, TestCluster } from '../../../adapters/client/harness.ts'
import { secret } from '../../../extensions/replica/support.ts'
import { gotError, gotNotice, outcomeOf, type Remedy } from '../remedy.ts'
import { Stores } from '../stores.ts'

const fails = async (code: string, call: () => unknown) => gotError(code, await outcomeOf(call))

export function storeClient(server: string) {
  const client = connect({ servers: [server] })
  onTestFinished(() => client.close())
  return client
}

export const clients: Remedy[] = [
  {
    title: 'a client with a wrong address writes with the right one',
    advice: { 'error unreachable': 'Check the addresses' },
    async follow() {
      const cluster = await TestCluster.open('a')
      const wrong = `127.0.0.1:${(await freePorts(1))[0]}`
      const lost = clientOf({ servers: [wrong] })
      expect((await fails('unreachable', () => lost.apply(1, { timeout: 200 }))).message).toContain(
        wrong,
      )
      expect(await cluster.client().apply(1)).toBe('counted to 1')
    },
  },
  {
    title: 'a client with a wrong secret or cluster name writes with the right ones',
    advice: { 'error refused': 'Correct its secret, certificate, token or cluster name' },
    async follow() {
      const cluster = await TestCluster.open('a', { secret })
      await fails('refused', () => cluster.client({ secret: `${secret}!` }).apply(1))
      await fails('refused', () => cluster.client({ secret, cluster: 'shpo' }).apply(1))
      expect(await cluster.client({ secret }).apply(1)).toBe('counted to 1')
    },
  },
  {
    title: 'a full server takes a client with a higher `maxClients`',
    advice: { 'notice clients-refused': 'raise `maxClients`' },
    async follow() {
      const log = (notice: Notice) => void gotNotice(notice)
      for (const maxClients of [1, 2]) {
        const [address] = (await TestCluster.open('a', { maxClients }, { log })).addresses
        await dialOnce(address!)
        expect((await dialOnce(address!)) === undefined).toBe(maxClients === 2)
      }
    },
  },
  {
    title: 'a request that the server rejects passes as its reason says',
    advice: { 'error rejected': ['at most 5', 'Correct the request', 'add a function `query`'] },
    async follow() {
      const command = (by: number) => by <= 5 || 'at most 5'
      const client = (await TestCluster.open('a', { allow: { command } })).client()
      await fails('rejected', () => client.apply(6))
      expect(await client.apply(5)).toBe('counted to 5')
      await fails('rejected', () => client.read(''))
      const mended = await TestCluster.open('a', { allow: { command, query: () => true } })
      expect(await mended.client().read('')).toBe(0)
    },
  },
  {
    title: 'a check that returns nothing for a good command is made to return true',
    advice: {
      'notice check-failed': 'it should return true',
    },
    async follow() {
      const log = (notice: Notice) => void gotNotice(notice)
      const start = async (options: object) =>
        (await TestCluster.open('a', options, { log })).client()
      const faultOf = (by: number) => (by > 5 ? 'at most 5' : undefined)
      const moved = await start({ allow: { command: faultOf } })
      await fails('rejected', () => moved.apply(5))
      const client = await start({ allow: { command: (by: number) => faultOf(by) ?? true } })
      expect(await client.apply(5)).toBe('counted to 5')
      await fails('rejected', () => firstValueFrom(client.commits(1)))
    },
  },
  {
    title: 'the state shows a command whose result was lost',
    advice: { 'error result-lost': 'Read the state. Do not send the command again' },
    async follow() {
      const results = { encode: () => expect.fail('no result'), decode: () => '' }
      const client = (await TestCluster.open('a', { results })).client()
      await fails('result-lost', () => client.apply(6))
      expect(await client.read('')).toBe(6)
    },
  },
  {
    title: 'a new client writes in place of a closed one',
    advice: { 'error closed': 'Connect again' },
    async follow() {
      const cluster = await TestCluster.open('a')
      const client = cluster.client()
      client.close()
      await fails('closed', () => client.apply(1))
      expect(await cluster.client().apply(1)).toBe('counted to 1')
    },
  },
  {
    title: 'a conditional write succeeds with the version that a new read gives',
    advice: { 'error condition-failed': 'Read the key again' },
    async follow() {
      const stores = await Stores.open()
      await stores.start('a', `${stores.members('a')} --clients ${stores.peer('e')}`)
      await stores.write('a')
      const client = storeClient(stores.peer('e'))
      await fails('condition-failed', () =>
        firstValueFrom(client.put('x', 'new', { if: 'absent' })),
      )
      const { version } = (await firstValueFrom(client.get('x')))!
      expect(await firstValueFrom(client.put('x', 'new', { if: version }))).toBeGreaterThan(version)
    },
  },
]
