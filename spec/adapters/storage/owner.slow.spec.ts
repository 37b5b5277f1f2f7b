import { ConfigError, DirectoryLocked } from 'rxraft'
import { lockDirectory } from 'rxraft/storage/file'
import { storageLaws } from 'rxraft/testing'
import { describe, expect, it, onTestFinished } from 'vitest'
import { lawsOf } from '../../../extensions/testing/laws/law.ts'
import { startProcess } from '../../../extensions/testing/laws/storage/otherProcess.ts'
import { ownerLaws } from '../../../extensions/testing/laws/storage/owner.ts'
import {
  batch,
  entriesOf,
  reopen,
  run,
  save,
} from '../../../extensions/testing/laws/storage/run.ts'
import { temporaryDirectories } from './directories.ts'
import { storageModule } from './storageModule.ts'

const directory = temporaryDirectories()

const modules = {
  file: await storageModule(
    directory(),
    `export { file as createStorage } from 'rxraft/storage/file'`,
  ),
  level: await storageModule(
    directory(),
    `import { ClassicLevel } from 'classic-level'
     import { level } from 'rxraft/storage/level'
     export const createStorage = (directory) => level(new ClassicLevel(directory))`,
  ),
}

const withoutLock = await storageModule(
  directory(),
  `import { open } from 'lmdb'
   import { storageOn } from 'rxraft/storage/custom'
   export function createStorage(path) {
     const db = open({ path, encoding: 'binary', overlappingSync: false })
     return storageOn(() => ({
       read: (start, end) => db.getRange({ start, end, inclusiveEnd: true }).map(({ key, value }) => [key, value]),
       write: (changes) => db.batch(() => changes.forEach(([key, value]) => value ? db.put(key, value) : db.remove(key))),
     }))
   }`,
)

describe.each(Object.entries(modules))('%s has one owner', (_name, module) => {
  ownerLaws(lawsOf(it), { module })
})

describe('a storage without a lock', () => {
  it('stops in one of two processes, and keeps what the other acknowledges', async () => {
    const path = directory()
    const start = async () => {
      const other = await startProcess({ module: withoutLock }, path)
      onTestFinished(other.kill)
      return other.storage
    }
    const [one, other] = await Promise.all([start(), start()])
    const [first, second] = [run(one), run(other)]
    await Promise.all([first.restored(), second.restored()])
    first.save$.next(save(1, 1, 'a', batch(1, 1, ['first'])))
    await first.acknowledged(1)
    second.save$.next(save(1, 1, 'a', batch(1, 1, ['second'])))
    await expect(second.acknowledged(1)).rejects.toThrow('another process writes')
    expect(entriesOf((await reopen(other)).batches)).toEqual(['1@1 command first'])
  })

  it('breaks the laws', async () => {
    const laws = new Map<string, () => Promise<void>>()
    const collect = (title: string, _options: object, body: () => Promise<void>) =>
      laws.set(title, body)
    storageLaws(collect, () => expect.unreachable(), { module: withoutLock })
    const law = laws.get(
      'refuses a second node and a second process, while the first one continues',
    )!
    await expect(law()).rejects.toMatchObject({ actual: { loaded: { process: true } } })
  })
})

it('the laws name a module that lacks createStorage', async () => {
  const module = await storageModule(directory(), 'export const other = 1')
  await expect(startProcess({ module }, directory())).rejects.toThrow(
    'storage.mjs must export createStorage',
  )
  expect(() => ownerLaws(lawsOf(it), {} as never)).toThrow(ConfigError)
})

it('lockDirectory keeps out file() of another process, and unlocks only once', async () => {
  const path = directory()
  const other = await startProcess({ module: modules.file }, path)
  onTestFinished(other.kill)
  const unlockEarlier = await lockDirectory(path)
  await unlockEarlier()
  const unlock = await lockDirectory(path)
  await unlockEarlier()
  await expect(lockDirectory(path)).rejects.toMatchObject({ isHere: true })
  await expect(reopen(other.storage)).rejects.toThrow('is in use by another process')
  await unlock()
  await reopen(other.storage)
  await expect(lockDirectory(path)).rejects.toThrow(DirectoryLocked)
  await expect(lockDirectory('')).rejects.toThrow(ConfigError)
})
