import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { storageOn, type KeyValueStore } from 'rxraft/storage/custom'
import { storageLaws } from 'rxraft/testing'
import { afterAll, describe, expect, it } from 'vitest'
import { blocksOf } from './blocks.ts'
import { running } from './remedies/servers.ts'
import { folderWith, remove } from './run.ts'

const { code } = blocksOf('docs/reference/adapters.md').find((it) => it.code.includes('aes-256'))!
const folder = folderWith(code)
afterAll(() => remove(folder))
const { encrypted } = (await import(pathToFileURL(join(folder, 'block.js')).href)) as {
  encrypted: (store: KeyValueStore, secret: Uint8Array) => KeyValueStore
}

function storageIn(values: Map<string, Uint8Array>, secret = randomBytes(32)) {
  const store: KeyValueStore = {
    read: (first, last) =>
      [...values]
        .filter(([key]) => key >= first && key <= last)
        .sort(([a], [b]) => (a < b ? -1 : 1)),
    write: (changes) =>
      changes.forEach(([key, value]) => (value ? values.set(key, value) : values.delete(key))),
  }
  return storageOn(() => encrypted(store, secret))
}

describe("the reference's storage that encrypts", () => {
  storageLaws(it, () => storageIn(new Map()))

  it('hides log and snapshot, and opens only with its secret', async () => {
    const values = new Map<string, Uint8Array>()
    const s = await running('a', { storage: storageIn(values) }, true)
    await s.apply('a', ' private snapshot')
    await s.node('a').promises.snapshot()
    await s.apply('a', ' private log')
    await s.stop('a')
    expect(Buffer.concat([...values.values()]).includes('private')).toBe(false)
    s.start('a')
    expect(await s.read('a')).toBe('1 private snapshot private log')
    s.start('a', { storage: storageIn(values) })
    expect((await s.stopsWith('a', 'storage')).message).toContain('unable to authenticate')
  })
})
