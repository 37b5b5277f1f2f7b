import { storageOn, type StoreWrite } from 'rxraft/storage/custom'
import { describe, expect, it } from 'vitest'
import { sealJson } from '../../../adapters/storage/custom/records.ts'
import {
  chunksOf,
  mark,
  snapshotAt,
  snapshotIn,
  someBytes,
  write,
} from '../../../extensions/testing/laws/storage/chunks.ts'
import { forSeeds } from '../../../extensions/testing/laws/law.ts'
import {
  batch,
  entriesOf,
  reopen,
  run,
  save,
  saveAll,
} from '../../../extensions/testing/laws/storage/run.ts'

/** A storage on a map, whose writes wait for `beforeWrite`. */
function onMap(
  beforeWrite: (changes: readonly StoreWrite[]) => unknown = () => {},
  values = new Map<string, Uint8Array>(),
) {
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

const isOfLog = (key: string): boolean => !key.startsWith('raft/writer/')

const appends = (length: number) =>
  Array.from({ length }, (_, i) => save(i + 1, 1, 'a', batch(i + 1, 1, ['x'])))

describe('storageOn', () => {
  it('saves of one turn share a write, and none is acknowledged if it fails', async () => {
    const sizes: number[] = []
    const { storage } = onMap((changes) => {
      const { length } = changes.filter(([key]) => isOfLog(key))
      if (length === 0) return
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
      deleted.push(changes.filter(([key, value]) => isOfLog(key) && !value).length),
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
    for (const [key, value] of [...values].filter(([key]) => isOfLog(key))) {
      values.set(key, value.with(7, value[7]! ^ 1))
      await expect(reopen(storage)).rejects.toThrow(`${key} does not match its checksum`)
      values.delete(key)
      await expect(reopen(storage)).rejects.toThrow('is damaged')
      values.set(key, value)
    }
    expect((await reopen(storage)).batches).toHaveLength(3)
  })
})

describe('storageOn without a lock', () => {
  const SECOND_WRITER = 'another process writes to the database'

  it('of two writers, one stops, and nothing acknowledged is lost, wherever the second begins', () =>
    forSeeds(300, async (random) => {
      const pause = async (most: number) => {
        for (let left = random.whole(0, most); left > 0; left--) await Promise.resolve()
      }
      // As in most databases, writes wait in one queue, and readers see only finished ones.
      let queue = Promise.resolve()
      const enqueue = () => (queue = queue.then(() => pause(200)))
      const { values, storage } = onMap()
      const serve = async (name: string): Promise<string[]> => {
        await pause(1500)
        const node = run(onMap(enqueue, values).storage)
        const acknowledged: string[] = []
        try {
          let next = entriesOf((await node.restored()).batches).length + 1
          for (let sequence = 1; sequence <= 4; sequence++) {
            await pause(600)
            const batches = Array.from({ length: random.whole(1, 3) }, () =>
              batch(next++, 1, [name]),
            )
            node.save$.next(save(sequence, 1, 'a', ...batches))
            await node.acknowledged(sequence)
            acknowledged.push(...entriesOf(batches))
          }
        } catch (error) {
          expect(String(error)).toContain(SECOND_WRITER)
        }
        return acknowledged
      }
      const acknowledged = (await Promise.all([serve('x'), serve('y')])).flat()
      expect(entriesOf((await reopen(storage)).batches)).toEqual(
        expect.arrayContaining(acknowledged),
      )
    }))

  it('a node stops before it overwrites a save of an earlier release, even one with the same state', async () => {
    const { values, storage, keys } = onMap()
    const node = run(storage, [save(1, 1, 'a')])
    await node.acknowledged(1)
    values.set('raft/state', sealJson({ term: 1, vote: 'a', lastIndex: 0 }))
    node.save$.next(save(2, 1, 'a', batch(1, 1, ['x'])))
    await expect(node.acknowledged(2)).rejects.toThrow(SECOND_WRITER)
    expect(keys('raft/log/')).toEqual([])
  })

  it('a process that only loads does not stop the running node', async () => {
    const { values, storage } = onMap()
    const node = run(storage, [save(1, 1, 'a')])
    await node.acknowledged(1)
    await reopen(onMap(undefined, values).storage)
    node.save$.next(save(2, 2, 'a'))
    await node.acknowledged(2)
  })

  it('restarts leave the keys of two writers', async () => {
    const { storage, keys } = onMap()
    for (const term of [1, 2, 3, 4]) await saveAll(storage, [save(1, term, 'a')])
    expect(keys('raft/writer/')).toHaveLength(2)
  })
})
