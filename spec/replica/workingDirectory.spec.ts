import { readdirSync } from 'node:fs'
import { firstValueFrom } from 'rxjs'
import { raft, type Storage } from 'rxraft'
import { replica } from 'rxraft/replica'
import { file } from 'rxraft/storage/file'
import { lmdb } from 'rxraft/storage/lmdb'
import { describe, expect, it, onTestFinished } from 'vitest'
import { counter, kept, newDirectory, places, withVoters } from './support.ts'

const initial = process.cwd()

/** Changes to a new directory, until the end of the test. */
function moveOn(): string {
  const directory = newDirectory()
  process.chdir(directory)
  onTestFinished(() => process.chdir(initial))
  return directory
}

function start(storage: Storage) {
  const node = raft({ id: 'a', machine: counter, storage, log: false })
  node.connect()
  onTestFinished(() => node.stop())
  return node
}

describe.each([
  ['file', file],
  ['lmdb', lmdb],
])('%s() with a relative path', (_, storageIn) => {
  it('stays where it first started', async () => {
    const storage = storageIn('data')
    const home = moveOn()
    const node = start(storage)
    await node.apply(1)
    const elsewhere = moveOn()
    await node.apply(1)
    await node.promises.snapshot()
    await node.stop()

    expect(await start(storage).apply(1)).toBe(3)
    expect([readdirSync(home), readdirSync(elsewhere)]).toEqual([['data'], []])
  })
})

it('replicas with relative paths stay where they were called', async () => {
  const all = await places(2)
  const home = moveOn()
  const starts = all.map((place, at) =>
    kept(replica({ ...place, directory: `./${at}`, machine: counter, voters: 2 })),
  )
  const elsewhere = moveOn()
  for (const node of await Promise.all(starts)) {
    await withVoters(node, 2)
    await node.apply(1)
    expect(await firstValueFrom(node.snapshot())).toBeGreaterThan(0)
  }
  expect([readdirSync(home).sort(), readdirSync(elsewhere)]).toEqual([['0', '1'], []])
})
