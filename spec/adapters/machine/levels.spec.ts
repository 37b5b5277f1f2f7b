import { buffer } from 'node:stream/consumers'
import { verifyBackup } from 'rxraft'
import type { Database } from 'rxraft/machine/sqlite'
import { expect, it } from 'vitest'
import { pack } from '../../../lib/protocol/batch.ts'
import { namingEntry } from '../../../lib/protocol/entries/naming.ts'
import { encodeSeal, versionIn } from '../../../lib/protocol/entries/upgrades.ts'
import { LATEST_LEVEL } from '../../../lib/protocol/additions/levels/levels.ts'
import { initialConfiguration } from '../../../lib/protocol/members.ts'
import { BackupWriter } from '../../../node/backup/format.ts'
import { loadSealed, saveSealed } from '../../../node/machines/common/sealedVersion.ts'
import { checkVersion } from '../../../node/machines/common/versions.ts'
import { Server, startAll, threeServers } from './servers.ts'

it('the first migration and the first command of a new cluster have the latest rules', async () => {
  const servers = threeServers('libsql')
  const migration = (db: Database) => db.exec('create table t (dbstat)')
  await startAll(servers, { migrations: [migration] })
  const { node } = servers[0]
  await expect(node.apply('create table u (v) random rowid')).rejects.toThrow('other row ids')
  await expect(node.apply("delete from '_rxraft'")).rejects.toThrow('differs between servers')
  expect(await node.apply('select dbstat from t')).toEqual([])
})

it('a first migration that breaks a rule of the latest level stops the server', async () => {
  const server = new Server('a', 'libsql')
  await server.start({ migrations: ["create table t as select * from 'pragma_page_count'"] })
  expect(String(await server.failure)).toContain('differs between servers')
})

const LATER = LATEST_LEVEL + 1
const position = { index: 1, term: 1 }
const naming = { identity: '0'.repeat(32), members: initialConfiguration(['a']), seal: LATER }

it.each([
  ['entry 1', versionIn(namingEntry(position, { ...naming, version: 2 }))],
  ['a seal', versionIn({ ...position, kind: 'noop', count: 1, bytes: pack([encodeSeal(LATER)]) })],
  ['a snapshot', loadSealed(saveSealed({ version: 2, seal: LATER })).version],
])('a server stops at the level of a later release in %s', (_, version) => {
  expect(() => checkVersion({ version: 2 }, version!, 1)).toThrow('upgrade rxraft on this server')
})

it('a restore refuses a backup with the level of a later release', async () => {
  const server = new Server('a', 'libsql')
  await server.start()
  const header = await verifyBackup(await buffer(server.node.backup()))
  expect(header).toMatchObject({ seal: LATEST_LEVEL, isSealed: true, hasSecondSeal: true })
  const writer = new BackupWriter()
  const later = [writer.firstLine(2), writer.header({ ...header, seal: LATER }), writer.end()]
  await expect(verifyBackup(later)).rejects.toThrow('upgrade rxraft')
})
