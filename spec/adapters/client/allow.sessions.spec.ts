import { randomBytes } from 'node:crypto'
import { firstValueFrom, map, pipe } from 'rxjs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { ClientSessions } from '../../../adapters/client/serve/clientSessions.ts'
import { memory } from '../../../adapters/storage/memory.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import { raft } from '../../support/production.ts'
import { steadyTime } from '../../support/steadyScheduler.ts'
import { ALL } from './allowRig.ts'
import { counter, site, TestCluster } from './harness.ts'
import { RawCaller } from './rawCaller.ts'

// `spec/node/machines/facts/ways.slow.spec.ts` follows an owner on the other ways, and through SQLite.

it.each(['its log', 'a snapshot'])(
  'a session keeps its owner when a server restarts from %s',
  async (from) => {
    const secret = randomBytes(32)
    const saved: unknown[] = []
    const disk = memory()
    const storage: Storage = pipe(
      map((request) => (saved.push(request), request)),
      disk,
    )
    async function start() {
      const node = raft({ id: 'a', machine: counter, storage, snapshotTailBytes: 0, ...steadyTime })
      const server = await site(node, { allow: ALL })
      onTestFinished(() => server.stop())
      await node.ready()
      return server
    }
    const before = await start()
    const ann = await RawCaller.to(before.address, { secret })
    const session = await ann.open(1)
    await ann.ask('propose', 1, { session })
    if (from === 'a snapshot') await firstValueFrom(before.node.snapshot())
    before.stop()

    const { address } = await start()
    const retry = async (options: object) =>
      (await RawCaller.to(address, options)).ask('propose', 5, { session })
    expect(await retry({})).toMatchObject({ type: 'session-expired' })
    expect(await retry({ secret })).toMatchObject({ type: 'applied', value: 'counted to 1' })
    const bytes = Buffer.concat([...bytesIn(saved)])
    expect(bytes.includes(before.node.tools.ownerOf(session)!)).toBe(true)
    for (const form of [secret, secret.toString('hex'), secret.toString('base64url')])
      expect(bytes.includes(form)).toBe(false)
  },
)

function* bytesIn(value: unknown): Generator<Uint8Array> {
  if (value instanceof Uint8Array) yield value
  else if (typeof value === 'object' && value !== null)
    for (const part of Object.values(value)) yield* bytesIn(part)
}

it('a server that has not applied a session yet asks the leader before it decides', async () => {
  const sites = await TestCluster.open('a', { allow: ALL })
  const { node, address } = sites.all[0]!
  const secret = randomBytes(32)
  const session = await (await RawCaller.to(address, { secret })).open(1)
  // Only a read lets this server see the session.
  const { linearizable } = node.callCounts().reads
  const { ownerOf } = node.tools
  vi.spyOn(node.tools, 'ownerOf').mockImplementation((it) =>
    node.callCounts().reads.linearizable > linearizable ? ownerOf(it) : undefined,
  )
  const ann = await RawCaller.to(address, { secret })
  expect(await ann.ask('propose', 1, { session })).toMatchObject({ value: 'counted to 1' })
})

it("an old client cannot choose the name in another's certificate, and so take its session", async () => {
  const { node } = (await TestCluster.open('a')).all[0]!
  const checks = { scheduler: node.scheduler } as never
  const sessionsOf = (certificate?: string) =>
    new ClientSessions(node, checks, { certificate } as never, 'ann')
  const session = await firstValueFrom(sessionsOf('ann').open())
  expect(sessionsOf('ann').checkOwner(session)).toBeUndefined()
  expect(sessionsOf().checkOwner(session)).toMatchObject({ code: 'session-expired' })
})
