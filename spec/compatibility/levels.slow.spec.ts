import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { lastValueFrom } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { messageOf } from 'rxraft'
import { OLDEST_PEER_LEVEL, LATEST_LEVEL } from '../../lib/protocol/additions/levels/levels.ts'
import { Server, insert } from '../adapters/machine/servers.ts'
import { DiskServer, frozenServer } from '../e2e/frozenServer.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { levelOf } from '../support/levelOf.ts'
import { inVirtualTime, SMALL } from '../support/oldClusters.ts'
import { libraryOf } from '../../tools/rig/released.ts'
import { Servers } from '../docs/remedies/servers.ts'

/** Release 0.3 runs it, and each server stores the size of its own file. */
const DISGUISED = "insert into t (v) select count(*) from 'pragma_page_count'"

async function backupWithOneRow(server: DiskServer): Promise<Buffer> {
  await server.start()
  await server.node.apply(insert(1))
  return buffer(server.node.backup())
}

const restore = ({ library, log }: DiskServer, backup: Uint8Array) =>
  library.restoreCluster(library.file(log, SMALL), { backup })

describe('a database of 0.3', () => {
  it('keeps the rules of that release until it is sealed, also in a replay', async () => {
    const { server } = await frozenServer('620b42d', 'sqlite-level-2', async (old) => {
      await old.start()
      await lastValueFrom(old.node.seal(2))
      await old.node.apply(DISGUISED)
    })
    await server.start()
    await server.node.apply(DISGUISED)
    expect(levelOf(server.node)).toBe(2)
    await lastValueFrom(server.node.seal(3))
    await expect(server.node.apply(DISGUISED)).rejects.toThrow('differs between servers')
    await server.stop()
    server.removeDatabase()
    await server.start()
    expect(await server.select()).toEqual([{ v: 1 }, { v: 1 }])
  })

  it('has the highest level if this release restores it', async () => {
    const { server: source } = await frozenServer('620b42d', 'sqlite-backup', async (old) =>
      writeFileSync(join(old.folder, 'backup'), await backupWithOneRow(old)),
    )
    const server = new DiskServer(newDirectory())
    await restore(server, readFileSync(join(source.folder, 'backup')))
    await server.start()
    expect([await server.select(), levelOf(server.node)]).toEqual([[{ v: 1 }], LATEST_LEVEL])
  })

  it('keeps the level that its own servers give it if 0.3 has restored it', async () => {
    const { server } = await frozenServer('620b42d', 'sqlite-restored', async (old) =>
      restore(old, await backupWithOneRow(new DiskServer(newDirectory(), old.library))),
    )
    await server.start()
    expect([await server.select(), levelOf(server.node)]).toEqual([[{ v: 1 }], 1])
  })
})

describe('beside 0.9', () => {
  /** `a` campaigns first. */
  async function servers(members: string) {
    const [s, old] = [new Servers(members), inVirtualTime(await libraryOf())]
    function start(ids: string, isOld = false): void {
      for (const id of ids)
        if (isOld) s.cluster.releases.set(id, old)
        else s.cluster.releases.delete(id)
      s.start(ids)
    }
    const failures = new Map<string, unknown>()
    s.cluster.failures$.subscribe(({ id, error }) => failures.set(id, error))
    const failureOf = (id: string) => s.until(() => failures.get(id))
    return { s, start, failureOf }
  }

  it.each(['log', 'snapshot'])(
    "a rollback stops at a new reducer's %s, and harms nothing",
    async (kind) => {
      const { s, start, failureOf } = await servers('a')
      start('a')
      await s.apply('a')
      if (kind === 'snapshot') await s.done(s.node('a').snapshot())
      start('a', true)
      expect(messageOf(await failureOf('a'))).toContain('upgrade rxraft')
      start('a')
      expect([await s.apply('a', 2), levelOf(s.node('a'))]).toEqual([3, LATEST_LEVEL])
    },
  )

  it.each(['log', 'database'])('a rollback stops at a new %s of SQLite', async (kind) => {
    const server = new Server('a', 'libsql')
    await server.start()
    await server.node.apply(insert(1))
    await server.stop()
    if (kind === 'log') server.removeDatabase()
    await server.start({ library: await libraryOf() })
    expect(String(await server.failure)).toContain('upgrade rxraft')
    await server.start()
    expect(await server.select()).toEqual([{ v: 1 }])
  })

  it('a member that takes part in the first election keeps the cluster at its level, and a seal waits for it', async () => {
    const { s, start } = await servers('abc')
    start('ab')
    start('c', true)
    await s.apply('a')
    s.node('a').seal(LATEST_LEVEL).subscribe()
    await s.pass(10_000)
    await s.have(1)
    expect(levelOf(s.node('b'))).toBe(OLDEST_PEER_LEVEL)
    start('c')
    await s.until(() => levelOf(s.node('b')) === LATEST_LEVEL)
  })

  it('a member that starts after the first election stops, and follows once it is upgraded', async () => {
    const { s, start, failureOf } = await servers('abc')
    start('ab')
    await s.apply('a')
    start('c', true)
    expect(await failureOf('c')).toMatchObject({ code: 'unknown-version', index: 1 })
    start('c')
    await s.have(1)
    expect(levelOf(s.node('c'))).toBe(LATEST_LEVEL)
  })
})
