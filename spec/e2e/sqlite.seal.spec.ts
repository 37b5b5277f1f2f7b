import { lastValueFrom } from 'rxjs'
import { expect, it } from 'vitest'
import { startAll, threeServers, type Release } from '../adapters/machine/servers.ts'
import { oldLibrary } from './oldSqlite.ts'

const release: Release = {
  apply: (db, _, { now }) => db.run('insert into t (v) values (?)', now ?? 0),
  settings: { now: () => 5 },
}

it('a cluster of 0.2 gets the time only at its seal, where a server of 0.2 stops with whole data', async () => {
  const old = { ...release, library: await oldLibrary('0.2') }
  const servers = threeServers('libsql')
  const [a, b, c] = servers
  await startAll(servers, old)
  await a.node.apply('')
  for (const server of [a, b, c]) {
    await server.start(release)
    await server.node.apply('')
  }
  // All hear of each other's version, so either can seal while c is down.
  for (const server of [a, b])
    await server.until(({ versions }) => Object.keys(versions).length === 3)
  const { seal } = await a.until(({ seal }) => seal?.waitsFor.length === 0)
  expect(seal!.corrections.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['sql-clock', 'libsql-calls']),
  )
  await c.start(old)
  await c.node.apply('')
  await c.stop()
  await lastValueFrom(a.node.seal())
  await a.node.apply('')
  await c.start(old)
  expect(await c.failure).toMatchObject({ code: 'unknown-version' })
  await c.start(release)
  for (const server of servers)
    expect(await server.select()).toEqual([0, 0, 0, 0, 0, 5].map((v) => ({ v })))
  expect(await lastValueFrom(c.node.verify())).toMatchObject({ isEqual: true })
  for (const server of servers)
    expect(await server.until(() => true)).toMatchObject({ difference: undefined })
})

it('a server of 0.2 applies nothing of a new cluster', async () => {
  const [a, b, c] = threeServers('libsql')
  await startAll([a, b], release)
  await a.node.apply('')
  await c.start({ ...release, library: await oldLibrary('0.2') })
  expect(await c.failure).toMatchObject({ code: 'unknown-version', index: 1 })
  await c.start(release)
  expect(await c.select()).toEqual([{ v: 5 }])
})

it('a database from 0.2 that goes wrong while it catches up stops, and keeps its rows', async () => {
  const servers = threeServers('libsql')
  const [a, b, c] = servers
  await startAll(servers, { ...release, library: await oldLibrary('0.2') })
  // So each database begins its sums at another entry.
  for (const server of [c, b, a]) {
    await server.node.apply('')
    await server.start(release)
  }
  await lastValueFrom(a.node.seal())
  await c.stop()
  await a.node.apply('')
  await c.start({ ...release, apply: (db) => db.run('insert into t (v) values (-1)') })
  expect(await c.failure).toMatchObject({ code: 'replay-differs' })
  await c.start(release)
  expect(await c.select()).toEqual(await a.select())
})
