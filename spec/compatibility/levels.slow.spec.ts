import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { lastValueFrom } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { LATEST_LEVEL } from '../../lib/protocol/additions/levels/levels.ts'
import { insert } from '../adapters/machine/servers.ts'
import { DiskServer, frozenServer } from '../e2e/frozenServer.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { levelOf } from '../support/levelOf.ts'
import { SMALL } from '../support/oldClusters.ts'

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
