import { lastValueFrom, toArray, take } from 'rxjs'
import { connect, type StoreClient } from 'rxraft/kv'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { Servers } from './servers.ts'

/** Real servers, and a client that has several writes in progress. */
let servers: Servers
let store: StoreClient

beforeEach(async () => {
  servers = await Servers.create()
  const ports = await freePorts(3)
  const places = servers.ids.map((id, i) => ({ id, address: `127.0.0.1:${ports[i]}` }))
  const members = places.flatMap(({ id, address }) => [
    '--member',
    `${servers.memberOf(id)},tcp://${address}`,
  ])
  for (const { id, address } of places) {
    servers.start(id, { founders: [], args: [...members, '--clients', address] })
  }
  store = connect({ servers: places.map(({ address }) => address) })
})
afterEach(async () => {
  store.close()
  await servers.close()
})

test('the writes of a client keep their order, even if the leader is killed', async () => {
  const leader = await servers.leader()
  const values = Array.from({ length: 10_000 }, (_, i) => `${i}`)
  const changes = lastValueFrom(store.watch('last', 1).pipe(take(values.length), toArray()))
  const puts = values.map((value) => lastValueFrom(store.put('last', value)))
  await Promise.all([...puts, puts[0]!.then(() => servers.stop(leader.id, 'SIGKILL'))])
  const decoder = new TextDecoder()
  const seen = (await changes).map((change) =>
    change.type === 'put' ? decoder.decode(change.value) : change.type,
  )
  expect(seen).toEqual(values)
})
