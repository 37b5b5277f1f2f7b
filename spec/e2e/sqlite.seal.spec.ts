import { lastValueFrom } from 'rxjs'
import { expect, it } from 'vitest'
import { network } from 'rxraft/transport/memory'
import { startAll, type Release } from '../adapters/machine/servers.ts'
import { DiskServer } from './frozenServer.ts'
import { frozen } from '../support/frozen.ts'
import type { Library } from '../../tools/rig/released.ts'

const release: Release = {
  apply: (db, _, { now }) => db.run('insert into t (v) values (?)', now ?? 0),
  settings: { now: () => 5 },
}

function serversIn(directory: string, library?: Library) {
  const net = network()
  const make = (id: string) => new DiskServer(directory, library, id, [...'abc'], net)
  return [make('a'), make('b'), make('c')] as const
}

/** The database of `c` ends earlier than the others, so it begins its sums at another entry. */
async function serversOf02() {
  const { directory } = await frozen('0.2', 'sqlite-abc', async ({ directory, library }) => {
    const servers = serversIn(directory, library)
    const [a, b, c] = servers
    await startAll(servers, release)
    await a.node.apply('')
    await c.select()
    await c.stop()
    await a.node.apply('')
    await b.select()
    await Promise.all([a.stop(), b.stop()])
  })
  const servers = serversIn(directory)
  await startAll(servers, release)
  return servers
}

it('a cluster of 0.2 gets the time only at its seal', async () => {
  const servers = await serversOf02()
  const [a, b, c] = servers
  for (const server of servers) await server.node.apply('')
  // All hear of each other's version, so either can seal while c is down.
  for (const server of [a, b])
    await server.until(({ versions }) => Object.keys(versions).length === 3)
  const { seal } = await a.until(({ seal }) => seal?.waitsFor.length === 0)
  expect(seal!.corrections.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['sql-clock', 'libsql-calls']),
  )
  await c.stop()
  await lastValueFrom(a.node.seal())
  await a.node.apply('')
  await c.start(release)
  for (const server of servers)
    expect(await server.select()).toEqual([0, 0, 0, 0, 0, 5].map((v) => ({ v })))
  expect(await lastValueFrom(c.node.verify())).toMatchObject({ isEqual: true })
  for (const server of servers)
    expect(await server.until(() => true)).toMatchObject({ difference: undefined })
})

it('a database from 0.2 that goes wrong while it catches up stops, and keeps its rows', async () => {
  const [a, , c] = await serversOf02()
  await c.select()
  await lastValueFrom(a.node.seal())
  await c.stop()
  await a.node.apply('')
  await c.start({ ...release, apply: (db) => db.run('insert into t (v) values (-1)') })
  expect(await c.failure).toMatchObject({ code: 'replay-differs' })
  await c.start(release)
  expect(await c.select()).toEqual(await a.select())
})
