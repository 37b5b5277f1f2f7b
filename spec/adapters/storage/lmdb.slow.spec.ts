import { spawnSync } from 'node:child_process'
import { promises as fs, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { ConfigError } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { lmdb } from 'rxraft/storage/lmdb'
import { storageLaws } from 'rxraft/testing'
import { identity, pipe } from 'rxjs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { startProcess } from '../../../extensions/testing/laws/storage/otherProcess.ts'
import { reopen, run, save, saveAll } from '../../../extensions/testing/laws/storage/run.ts'
import { temporaryDirectories } from './directories.ts'
import { storageModule } from './storageModule.ts'
import { itOfVariant } from '../../support/releaseTier.ts'

const directory = temporaryDirectories()
const module = await storageModule(
  directory(),
  `export { lmdb as createStorage } from 'rxraft/storage/lmdb'`,
)

describe('lmdb', () => {
  storageLaws(itOfVariant, () => pipe(identity, lmdb(directory())), { module })

  it('a new storage waits for one that closes, in a directory with a dot', async () => {
    const path = `${directory()}.a`
    await saveAll(lmdb(path), [save(1, 4, 'a')])
    expect((await reopen(lmdb(path))).term).toBe(4)
  })

  it('refuses what is no path, and a directory of file(), which it leaves free', async () => {
    expect(() => lmdb({} as never)).toThrow(ConfigError)
    const path = directory()
    await saveAll(file(path), [save(1, 4, 'a')])
    await expect(reopen(lmdb(path))).rejects.toThrow('has a log of file()')
    expect((await reopen(file(path))).term).toBe(4)
  })

  it('creates no database until the disk has space', async () => {
    const path = directory()
    const free = await fs.statfs('.')
    const statfs = vi.spyOn(fs, 'statfs').mockResolvedValue({ ...free, bavail: 0, bfree: 0 })
    onTestFinished(() => statfs.mockRestore())
    const node = run(lmdb(path), [save(1, 1, 'a')])
    await expect.poll(() => node.events).not.toEqual([])
    expect(node.events).toMatchObject([{ code: 'no-space' }])
    expect(readdirSync(path).filter((name) => name.endsWith('.mdb'))).toEqual([])
    statfs.mockRestore()
    await node.acknowledged(1)
    node.save$.complete()
    await node.ended()
  })

  it('names the package if it is not installed', async () => {
    const alone = await storageModule(
      directory(),
      `export { lmdb as createStorage } from 'rxraft/storage/lmdb'`,
    )
    rmSync(join(alone, '../node_modules'))
    const other = await startProcess({ module: alone }, directory())
    await expect(reopen(other.storage).finally(other.kill)).rejects.toThrow('npm install lmdb')
  })

  it.skipIf(process.platform === 'win32')(
    'errors with the reason if the disk refuses a write, and leaves the process running',
    async () => {
      const program = await storageModule(
        directory(),
        `import { lmdb } from 'rxraft/storage/lmdb'
       import { batch, reopen, run, save } from './extensions/testing/laws/storage/run.ts'
       const storage = lmdb(${JSON.stringify(directory())})
       const node = run(storage, [save(1, 1, 'a', batch(1, 1, ['x']))])
       await node.acknowledged(1)
       node.save$.next(save(2, 1, 'a', batch(2, 1, ['y'.repeat(4e6)])))
       console.log(String(await node.ended()), (await reopen(storage)).batches.length)`,
      )
      const limited = ['-c', 'ulimit -f 2000; exec "$0" "$1"', process.execPath, program]
      const { status, stdout } = spawnSync('sh', limited, { encoding: 'utf8' })
      expect(stdout).toMatch(/^StorageError: .*(File too large|Input\/output error).* 1\n$/s)
      expect(status).toBe(0)
    },
  )
})
