import { firstValueFrom } from 'rxjs'
import { expect, it } from 'vitest'
import { DatabaseBehind } from '../../../../lib/protocol/errors.ts'
import { SimulatedDatabase } from '../../../../tools/simulator/durable/simulatedDatabase.ts'
import { Servers } from './support.ts'

async function compacted() {
  const servers = new Servers()
  const options = { members: ['a', 'b', 'c'], snapshotTailBytes: 0, proposeTimeout: 20_000 }
  const add = (id: string) => servers.add(id, options).start()
  const all = [add('a'), add('b'), add('c')] as const
  await all[0].append('xy')
  await servers.advance(100)
  for (const { node } of all) await servers.settle(firstValueFrom(node.snapshot()))
  const lose = (server: (typeof all)[number]): void => {
    server.database = new SimulatedDatabase()
    server.start()
  }
  return { servers, all, lose }
}

it('two servers fetch the only database, once its server is back', async () => {
  const { servers, all, lose } = await compacted()
  const [a, b, c] = all
  c.running!.unsubscribe()
  for (const server of [a, b]) lose(server)
  await servers.advance(4_000)
  c.start()
  await a.append('1')
  await b.append('2')
  expect(b.list).toBe('xy12')
})

it('a server without a database leads if only its log is whole', async () => {
  const { all, lose } = await compacted()
  const [a, b, c] = all
  b.running!.unsubscribe()
  await a.append('1')
  c.running!.unsubscribe()
  lose(a)
  b.start()
  await a.append('2')
  expect(a.list).toBe('xy12')
})

it('all servers stop if none has a database', async () => {
  const { servers, all, lose } = await compacted()
  all.forEach(lose)
  for (const { failure } of all)
    expect(await servers.settle(failure)).toBeInstanceOf(DatabaseBehind)
})
