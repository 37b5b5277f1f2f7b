import { readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { lastValueFrom, NEVER } from 'rxjs'
import { storageOn } from 'rxraft/storage/custom'
import { file, verify } from 'rxraft/storage/file'
import { describe, expect, it, onTestFinished } from 'vitest'
import { running, type Options, type Servers } from '../../docs/remedies/servers.ts'
import { newDirectory } from '../../extensions/replica/support.ts'
import { flipped } from './compactedLog.ts'

const flip = (at: number) => (path: string) => writeFileSync(path, flipped(readFileSync(path), at))
const flipChunk = flip(4096 + 40)

async function onFiles() {
  const root = newDirectory()
  const options = (id: string): Options => ({
    storage: file(join(root, id), { segmentSize: 16 << 10, unsafeNoFsync: true }),
    snapshotTailBytes: 0,
  })
  const snapshotOf = (id: string): string =>
    join(
      root,
      id,
      readdirSync(join(root, id)).find((name) => /^snapshot-\d+\.(snap|state)$/.test(name)) ?? '',
    )
  return { s: await running('abc', options, true), root, snapshotOf }
}

/** Databases in memory. That of a server in `forgetful` drops the chunks that it gets. */
async function onDatabases(forgetful: ReadonlySet<string>): Promise<Servers> {
  return running('abc', (id) => {
    const values = new Map<string, Uint8Array>()
    const storage = storageOn(() => ({
      read: (first, last) =>
        [...values]
          .filter(([key]) => key >= first && key <= last)
          .sort(([a], [b]) => (a < b ? -1 : 1)),
      write(changes) {
        for (const [key, value] of changes) {
          const isDropped = forgetful.has(id) && key.startsWith('raft/chunks/')
          if (value === undefined || isDropped) values.delete(key)
          else values.set(key, value)
        }
      },
    }))
    return { storage, snapshotTailBytes: 0 }
  })
}

/** Gives the leader a snapshot that a stopped follower needs. */
async function leaveBehind(s: Servers) {
  const leader = await s.leader()
  const [behind, other] = [...s.members].filter((id) => id !== leader) as [string, string]
  await s.stop(behind)
  await s.apply(leader)
  await s.done(s.node(leader).snapshot())
  return { leader, behind, other }
}

describe('a running server replaces its snapshot', () => {
  it.each([
    ['a chunk is damaged', flipChunk],
    ['the header is damaged', flip(40)],
    ['the file is cut short', (path: string) => truncateSync(path, 100)],
    ['the file is deleted', (path: string) => rmSync(path)],
  ])('if %s, although it has no quorum without the transfer', async (_, damage) => {
    const { s, snapshotOf } = await onFiles()
    const { leader, behind, other } = await leaveBehind(s)
    damage(snapshotOf(leader))
    s.crash(other)
    s.start(behind)
    await s.have(2, leader + behind)
    expect(s.notices(leader, 'snapshot-lost')).not.toEqual([])
    await s.stop(leader)
    s.start(leader)
    await s.have(2, leader + behind)
  })

  it('although a consumer hangs', async () => {
    const forgetful = new Set('a')
    const s = await onDatabases(forgetful)
    const { leader, behind } = await leaveBehind(s)
    forgetful.clear()
    const consumer = s
      .node(leader)
      .consume('stuck', () => NEVER, { after: 'now' })
      .subscribe()
    onTestFinished(() => consumer.unsubscribe())
    await s.until(() => s.node(leader).consumerStatus().length)
    await s.apply(leader)
    s.start(behind)
    await s.have(3)
    expect(s.notices(leader, 'snapshot-lost')).toHaveLength(1)
  })

  it('before it stops', async () => {
    const { s, root, snapshotOf } = await onFiles()
    const { leader, behind, other } = await leaveBehind(s)
    flipChunk(snapshotOf(leader))
    s.start(behind)
    await s.have(2)
    // The second replacement has to wait, so only the stop begins it.
    await s.stop(behind)
    await s.apply(leader)
    await s.done(s.node(leader).snapshot())
    flipChunk(snapshotOf(leader))
    const { length } = s.notices(leader, 'snapshot-lost')
    s.start(behind)
    await s.until(() => s.notices(leader, 'snapshot-lost').length > length)
    await s.stop(leader + other)
    expect(await verify(join(root, leader))).toMatchObject({ problems: [] })
  })

  it('if its database lacks a chunk', async () => {
    const forgetful = new Set('a')
    const s = await onDatabases(forgetful)
    const { leader, behind } = await leaveBehind(s)
    forgetful.clear()
    s.start(behind)
    await s.have(2)
    expect(s.notices(leader, 'snapshot-lost')).toHaveLength(1)
    await s.stop(leader)
    s.start(leader)
    await s.have(2)
  })

  it('if a repair finds it damaged', async () => {
    const forgetful = new Set('b')
    const s = await onDatabases(forgetful)
    const repair = lastValueFrom(s.node('c').repair({ from: 'b' }))
    await s.logs('b', 'snapshot-lost')
    forgetful.clear()
    await s.done(repair)
    await s.have(1)
  })
})
