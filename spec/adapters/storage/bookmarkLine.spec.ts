import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { raft, restoreCluster, type Storage } from 'rxraft'
import { file, inspect, recoverCluster } from 'rxraft/storage/file'
import { lmdb } from 'rxraft/storage/lmdb'
import { describe, expect, it } from 'vitest'
import { findLostEntries } from '../../../adapters/storage/bookmarkLine.ts'
import { batch, reopen } from '../../../extensions/testing/laws/storage/run.ts'
import { pack, type Batch } from '../../../lib/protocol/batch.ts'
import { encodeMembers, initialConfiguration } from '../../../lib/protocol/members.ts'
import { account } from '../../node/streams/support.ts'
import { temporaryDirectories } from './directories.ts'

const directory = temporaryDirectories()

describe('a bookmark at entry 9', () => {
  const text = JSON.stringify({ index: 9, term: 1, cluster: 'one', server: 'a' })
  const of = (ids: string) => initialConfiguration([...ids])
  const identity = { id: 'one', isConfirmed: true, server: 'a', initialMembers: of('a') }
  const snapshot = (index: number, ids: string) => ({ index, term: 1, members: of(ids) })
  function change(ids: string, more = {}): Batch[] {
    const bytes = pack([encodeMembers({ ...of(ids), ...more, index: 5 })])
    return [{ index: 5, term: 1, kind: 'members', count: 1, bytes }]
  }
  type Row = [string, Parameters<typeof findLostEntries>[1]]
  const find = (log: Row[1]) =>
    findLostEntries(text, { identity, vote: 'a', batches: [batch(8, 1, ['x'])], ...log })

  it.each<Row>([
    ['a lone server', {}],
    ['a lone voter with a learner', { batches: change('a', { learners: ['b'] }) }],
    ['a server that has become lone', { snapshot: snapshot(4, 'abc'), batches: change('a') }],
    ['a lone server with only a snapshot', { snapshot: snapshot(8, 'a'), batches: [] }],
  ])('proves the loss of %s', (_, log) => expect(find(log)).toContain('has applied entry 9'))

  it.each<Row>([
    ['a log that has the entry', { batches: [batch(8, 1, ['x', 'y'])] }],
    ['a longer log, as after a power cut', { batches: [batch(10, 1, ['x'])] }],
    ['a snapshot that covers the entry', { snapshot: snapshot(9, 'a') }],
    ['a leader ahead of its disk', { identity: { ...identity, initialMembers: of('abc') } }],
    ['a follower ahead of its disk', { vote: 'b', batches: change('abc') }],
    ['a follower at an old configuration', { vote: undefined }],
    ['a learner of a lone voter', { batches: change('b', { learners: ['a'] }) }],
    ['a cluster that has grown', { batches: change('abc') }],
    ['a log that a snapshot replaces', { snapshot: snapshot(7, 'abc'), batches: change('a') }],
    ['another cluster', { identity: { ...identity, id: 'two' } }],
    ['an empty log', { identity: undefined, batches: [] }],
  ])('says nothing about %s', (_, log) => expect(find(log)).toBeUndefined())
})

/** Starts a lone server, adds 1, and stops it. */
async function count(storage: Storage) {
  const node = raft({ id: 'a', machine: account, storage, log: false })
  node.connect()
  try {
    return { sum: await node.apply(1), backup: await buffer(node.backup()) }
  } finally {
    await node.stop()
  }
}

/** The copy has the first of two commands, and the bookmark of the second. */
async function copyInTwoPasses(storageIn: (path: string) => Storage) {
  const [original, copy] = [directory(), directory()]
  const { backup } = await count(storageIn(original))
  cpSync(original, copy, { recursive: true })
  await count(storageIn(original))
  cpSync(join(original, 'bookmark'), join(copy, 'bookmark'))
  await expect(reopen(storageIn(copy))).rejects.toThrow(/has applied entry.*--checksum/)
  return { original, copy, backup }
}

const small = (path: string) => file(path, { segmentSize: 1 << 16 })

describe('a copy whose bookmark is ahead of its log is refused', () => {
  it('and starts after a whole copy', async () => {
    const { original, copy } = await copyInTwoPasses(small)
    cpSync(original, copy, { recursive: true })
    expect((await count(small(copy))).sum).toBe(3)
  })

  it('and starts after a recovery', async () => {
    const { copy } = await copyInTwoPasses(small)
    expect((await inspect(copy)).shortfall).toBeDefined()
    await recoverCluster(copy, { cluster: 'new', id: 'a' })
    expect((await count(small(copy))).sum).toBe(2)
  })

  it('and a restore beside that bookmark starts', async () => {
    const { copy, backup } = await copyInTwoPasses(small)
    for (const name of ['00000001.log', 'identity', 'log-end']) rmSync(join(copy, name))
    await restoreCluster(small(copy), { backup })
    expect((await count(small(copy))).sum).toBe(2)
  })

  // Under wine, the installed package has only its binary for Linux.
  const onPosix = it.skipIf(process.platform === 'win32')

  onPosix('by lmdb() too, which starts without the bookmark', async () => {
    const { copy } = await copyInTwoPasses(lmdb)
    rmSync(join(copy, 'bookmark'))
    expect((await count(lmdb(copy))).sum).toBe(2)
  })
})
