import { storageOn, type KeyValueStore } from 'rxraft/storage/custom'
import { expect, it } from 'vitest'
import { batch, reopen, run, save } from '../../../extensions/testing/laws/storage/run.ts'

type Slip = (pairs: [string, Uint8Array][], last: string) => unknown

const storageIn = (values: Map<string, Uint8Array>, slip: Slip = (pairs) => pairs) =>
  storageOn(() => ({
    read(first, last) {
      const pairs = [...values].filter(([key]) => key >= first && key <= last)
      return slip(
        pairs.sort(([a], [b]) => (a < b ? -1 : 1)),
        last,
      ) as typeof pairs
    },
    write: (changes) =>
      changes.forEach(([key, value]) => (value ? values.set(key, value) : values.delete(key))),
  }))

const SAVES = [1, 2, 3, 4, 5].map((i) => save(i, 1, 'a', batch(i, 1, ['x'])))
const exclusive: Slip = (pairs, last) => pairs.filter(([key]) => key < last)

it.each<[string, Slip, string]>([
  ['reverses', (pairs) => pairs.reverse(), 'comes after'],
  ['excludes `last`', exclusive, 'the log ends'],
  ['returns one page', (pairs) => pairs.slice(0, 3), 'the log ends'],
  ['returns ArrayBuffers', (pairs) => pairs.map(([k, v]) => [k, v.buffer]), 'is an ArrayBuffer'],
  ['returns binary keys', (pairs) => pairs.map(([k, v]) => [Buffer.from(k), v]), 'a key is'],
  ['returns rows', (pairs) => pairs.map(([key, value]) => ({ key, value })), 'a pair is an object'],
  ['returns nothing', () => {}, 'its result is undefined'],
])('a `read` that %s is named, and the corrected one finds the log', async (_, slip, fault) => {
  const values = new Map<string, Uint8Array>()
  const node = run(storageIn(values), SAVES)
  await node.acknowledged(5)
  node.stop()
  const error = String(await run(storageIn(values, slip)).ended())
  for (const part of [fault, '`read(first, last)` must', 'storageLaws'])
    expect(error).toContain(part)
  expect((await reopen(storageIn(values))).batches).toHaveLength(5)
})

it('a `read` that excludes `last` is refused before the first save', async () => {
  const node = run(storageIn(new Map(), exclusive), SAVES)
  node.save$.complete()
  expect(String(await node.ended())).toContain('was just written')
  expect(node.saved).toEqual([])
})

it.each([undefined, {}])('storageOn refuses %j as a store', async (store) => {
  const error = await run(storageOn(() => store as KeyValueStore)).ended()
  expect(String(error)).toContain('return a store with the methods')
})
