import { readdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { firstValueFrom } from 'rxjs'
import { raft, type Storage } from 'rxraft'
import { replica } from 'rxraft/replica'
import { file } from 'rxraft/storage/file'
import { level } from 'rxraft/storage/level'
import { lmdb } from 'rxraft/storage/lmdb'
import { describe, expect, it, onTestFinished } from 'vitest'
import { counter, kept, newDirectory, places, withVoters } from './support.ts'
import { LONG } from '../../support/releaseTier.ts'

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

it('LevelDB with an absolute path stays where it is', async () => {
  moveOn()
  // A small buffer makes LevelDB begin new files.
  const database = new ClassicLevel(resolve('data'), { writeBufferSize: 65_536 })
  onTestFinished(() => database.close())
  const machine = {
    initial: 0,
    apply: (size: number, text: string) => [size + text.length, size] as const,
  }
  const node = raft({ id: 'a', machine, storage: level(database), log: false })
  node.connect()
  onTestFinished(() => node.stop())
  await node.ready()
  const elsewhere = moveOn()
  for (let i = 0; i < 5; i++) expect(await node.apply('x'.repeat(100_000))).toBe(i * 100_000)
  expect(readdirSync(elsewhere)).toEqual([])
})

it('replicas with relative paths stay where they were called', LONG, async () => {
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
