import { storageOn, type StoreWrite } from 'rxraft/storage/custom'
import { describe, expect, it } from 'vitest'
import {
  chunksOf,
  mark,
  snapshotAt,
  snapshotIn,
  someBytes,
  write,
} from '../../../testing/laws/storage/chunks.ts'
import { batch, reopen, run, save, saveAll } from '../../../testing/laws/storage/run.ts'

/** A storage on a map, whose writes wait for `beforeWrite`. */
function onMap(beforeWrite: (changes: readonly StoreWrite[]) => unknown = () => {}) {
  const values = new Map<string, Uint8Array>()
  const keys = (prefix = '') => [...values.keys()].filter((key) => key.startsWith(prefix)).sort()
  const storage = storageOn(() => ({
    read: (first, last) =>
      keys()
        .filter((key) => key >= first && key <= last)
        .map((key) => [key, values.get(key)!] as const),
    async write(changes) {
      await beforeWrite(changes)
      for (const [key, value] of changes) {
        if (value === undefined) values.delete(key)
        else values.set(key, value)
      }
    },
  }))
  return { values, keys, storage }
}

const appends = (length: number) =>
  Array.from({ length }, (_, i) => save(i + 1, 1, 'a', batch(i + 1, 1, ['x'])))

describe('storageOn', () => {
  it('saves of one turn share a write, and none is acknowledged if it fails', async () => {
    const sizes: number[] = []
    const { storage } = onMap(({ length }) => {
      sizes.push(length)
      throw new Error('no space')
    })
    const node = run(storage, appends(3))
    expect(String(await node.ended())).toMatch(/StorageError.*no space/)
    expect([sizes, node.saved]).toEqual([[4], []])
  })

  it('a compaction deletes old entries in small writes', async () => {
    const deleted: number[] = []
    const { storage, keys } = onMap((changes) =>
      deleted.push(changes.filter(([, value]) => !value).length),
    )
    await saveAll(storage, appends(1100))
    await snapshotAt(storage, 1098, 1, someBytes(0))
    const node = run(storage, [{ type: 'forget', before: 1099 }])
    node.save$.complete()
    await node.ended()
    expect([deleted.slice(-2), keys('raft/log/').length]).toEqual([[1024, 74], 2])
    expect(await snapshotIn(storage, 1098)).toHaveLength(0)
  })

  it('a snapshot deletes the chunks of the one before it, and of an interrupted one', async () => {
    const { storage, keys } = onMap()
    await snapshotAt(storage, 1, 1, someBytes(9))
    const node = run(storage)
    await write(node, chunksOf(mark(2, 1), someBytes(9), [2]).slice(0, -1))
    node.stop()
    await snapshotAt(storage, 3, 1, someBytes(9))
    expect(keys('raft/chunks/')).toHaveLength(1)
  })

  it('a database is refused if any value of its log is changed or missing', async () => {
    const { storage, values } = onMap()
    await saveAll(storage, appends(3))
    for (const [key, value] of [...values]) {
      values.set(key, value.with(7, value[7]! ^ 1))
      await expect(reopen(storage)).rejects.toThrow(`${key} does not match its checksum`)
      values.delete(key)
      await expect(reopen(storage)).rejects.toThrow('is damaged')
      values.set(key, value)
    }
    expect((await reopen(storage)).batches).toHaveLength(3)
  })
})
