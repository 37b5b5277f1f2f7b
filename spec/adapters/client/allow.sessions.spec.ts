import { randomBytes } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { firstValueFrom, map, pipe } from 'rxjs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { sqlite } from '../../../adapters/machine/sqlite.ts'
import { memory } from '../../../adapters/storage/memory.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import { raft } from '../../support/standIn.ts'
import { temporaryDirectories } from '../storage/directories.ts'
import { ALL } from './allowRig.ts'
import { counter, site, TestCluster } from './harness.ts'
import { RawCaller } from './rawCaller.ts'

// `spec/node/machines/facts/ways.slow.spec.ts` follows an owner on the other ways.

const newDirectory = temporaryDirectories()

it.each(['its log', 'a snapshot', 'SQLite'])(
  'a session keeps its owner when a server restarts from %s',
  async (from) => {
    const secret = randomBytes(32)
    const saved: unknown[] = []
    const disk = memory()
    const storage: Storage = pipe(
      map((request) => (saved.push(request), request)),
      disk,
    )
    const directory = newDirectory()
    mkdirSync(directory, { recursive: true })
    const database = () =>
      sqlite(join(directory, 'app.db'), {
        apply: (_, by: number) => `counted to ${by}`,
        query: (_, text: string) => text.length,
      })
    async function start() {
      const machine = (from === 'SQLite' ? database() : counter) as typeof counter
      const node = raft({ id: 'a', machine, storage, snapshotTailBytes: 0 })
      const server = await site(node, { allow: ALL })
      onTestFinished(() => server.stop())
      await node.ready()
      return server
    }
    const before = await start()
    // A database writes its first transaction as a checkpoint, and later ones as rows.
    await before.node.apply(0)
    const ann = await RawCaller.to(before.address, { secret })
    const session = await ann.open(1)
    await ann.ask('propose', 1, { session })
    if (from === 'a snapshot') await firstValueFrom(before.node.snapshot())
    await before.node.stop({ snapshot: false })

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
