import { once } from 'node:events'
import { chmodSync, existsSync, mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs'
import { createServer } from 'node:net'
import { dirname, join } from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import { file, waitForDirectory } from '../../../adapters/storage/file.ts'
import { bundle } from '../../../tools/rig/bundle.ts'
import { DirectoryLocked } from '../../../lib/protocol/errors.ts'
import { Child, SHOW_ERRORS } from '../../../tools/rig/child.ts'
import { forTest } from '../../support/forTest.ts'
import { temporaryDirectories } from './directories.ts'
import { batch, reopen, run, save, saveAll } from '../../../extensions/testing/laws/storage/run.ts'

const directory = temporaryDirectories()
const script = await bundle(new URL('lockHolderProcess.ts', import.meta.url), directory())

/** A second process that uses the directory. */
function holder(path: string, then: 'stay' | 'leave' | 'save', before: string[] = []) {
  const [command, ...args] = [...before, process.execPath, script, path, then]
  return forTest(new Child(command, args, SHOW_ERRORS))
}

const isRoot = process.platform === 'linux' && process.getuid?.() === 0
const unshare = '/usr/bin/unshare'
const setpriv = '/usr/bin/setpriv'

/** Arguments for a container of another user with its own network. */
const stranger = [unshare, '--net', setpriv, '--reuid', '65534', '--clear-groups']

/** A directory that every user can write to. */
function shared(): string {
  const path = directory()
  mkdirSync(path, { recursive: true })
  chmodSync(dirname(dirname(path)), 0o755)
  chmodSync(path, 0o777)
  return path
}

describe('a directory belongs to one node', () => {
  it('a second node in the same process is refused [F10]', async () => {
    const path = directory()
    const first = run(file(path))
    await first.restored()
    const error = await run(file(path)).ended()
    expect(error).toBeInstanceOf(DirectoryLocked)
    expect(error).toMatchObject({ directory: path, outcome: 'none' })
    first.save$.next(save(1, 1, 'a', batch(1, 1, ['still mine'])))
    await first.acknowledged(1)
    first.stop()
    expect((await reopen(file(path))).batches).toHaveLength(1)
  })

  it('a second node is refused when the process has loaded the library twice, as hot reload does', async () => {
    const path = directory()
    const first = run(file(path))
    await first.restored()
    vi.resetModules()
    const copy = await import('../../../adapters/storage/file.ts')
    expect(copy.file).not.toBe(file)
    expect(await run(copy.file(path)).ended()).toMatchObject({
      code: 'directory-locked',
      message: `${path} is in use by another node of this process: one directory belongs to one node. Stop that node first, also before a module that starts one is loaded again`,
    })
    first.stop()
    expect((await reopen(copy.file(path))).type).toBe('restored')
  })

  it('a second node is refused under any path of the directory', async () => {
    const path = directory()
    const first = run(file(path))
    await first.restored()
    const link = join(dirname(path), 'link')
    symlinkSync(path, link)
    expect(await run(file(link)).ended()).toBeInstanceOf(DirectoryLocked)
    first.stop()
  })

  it('one of many nodes that start at once gets the directory', async () => {
    const path = directory()
    const nodes = Array.from({ length: 10 }, () => run(file(path)))
    const results = await Promise.allSettled(nodes.map((node) => node.restored()))
    const refusals = results
      .filter((settled) => settled.status === 'rejected')
      .map((rejected) => rejected.reason as unknown)
    expect(refusals).toHaveLength(9)
    expect(refusals.every((item) => item instanceof DirectoryLocked)).toBe(true)
    for (const node of nodes) node.stop()
  })

  it('a second process is refused until the first one is killed [F10]', async () => {
    const path = directory()
    const other = holder(path, 'stay')
    expect(await other.line(0)).toBe('open')
    expect(await run(file(path)).ended()).toBeInstanceOf(DirectoryLocked)
    await other.end()
    expect((await reopen(file(path))).type).toBe('restored')
  })

  it.runIf(process.platform === 'linux')(
    'a second process is refused after the lock file was deleted',
    async () => {
      const path = directory()
      const other = holder(path, 'stay')
      expect(await other.line(0)).toBe('open')
      rmSync(join(path, 'lock'))
      expect(await run(file(path)).ended()).toBeInstanceOf(DirectoryLocked)
    },
  )

  it('one of many processes that start at once gets the directory', async () => {
    const path = directory()
    const others = [holder(path, 'stay'), holder(path, 'stay'), holder(path, 'stay')]
    const said = await Promise.all(others.map((item) => item.line(0)))
    expect(said.sort()).toEqual(['directory-locked', 'directory-locked', 'open'])
  })

  it('a suspended process keeps the directory', async () => {
    const path = directory()
    const other = holder(path, 'stay')
    expect(await other.line(0)).toBe('open')
    other.signal('SIGSTOP')
    expect(await run(file(path)).ended()).toBeInstanceOf(DirectoryLocked)
  })

  describe.runIf(isRoot && existsSync(unshare) && existsSync(setpriv))('for another user', () => {
    it('a process in a container of another user is refused [F10]', async () => {
      const path = shared()
      const node = run(file(path))
      await node.restored()
      expect(await holder(path, 'stay', stranger).line(0)).toBe('directory-locked')
      node.stop()
    })

    it('a process of another user is refused when an earlier version holds the lock [F10]', async () => {
      const path = shared()
      const earlier = createServer().listen(join(path, 'lock'))
      await once(earlier, 'listening')
      chmodSync(join(path, 'lock'), 0o755)
      expect(await holder(path, 'stay', stranger).line(0)).toBe('directory-locked')
      earlier.close()
      expect(await holder(path, 'stay', stranger).line(0)).toBe('open')
    })
  })

  it.runIf(isRoot && existsSync(unshare))(
    'a process in another container with its own network is refused [F10]',
    async () => {
      const path = directory()
      const inside = holder(path, 'stay', [unshare, '--net'])
      expect(await inside.line(0)).toBe('open')
      expect(await run(file(path)).ended()).toBeInstanceOf(DirectoryLocked)
      await inside.end()
      expect((await reopen(file(path))).type).toBe('restored')
    },
  )
})

describe('a process', () => {
  it('a process ends by itself after it has unsubscribed', async () => {
    const path = directory()
    const child = holder(path, 'leave')
    const { code, signal } = await child.exited
    expect([code, signal]).toEqual([0, null])
    expect(child.lines()).toEqual(['open', '1'])
    expect(readdirSync(path)).toEqual(['00000001.log', 'bookmark', 'log-end'])
  })

  it('a process that is killed while it saves loses nothing that was acknowledged [F7]', async () => {
    const path = directory()
    for (let round = 0; round < 3; round++) {
      const child = holder(path, 'save')
      await child.line(50)
      await child.end()
      const most = Number(child.lines().at(-1))
      const { batches } = await reopen(file(path))
      expect(batches.at(-1)!.index).toBeGreaterThanOrEqual(most)
      // This process releases the lock in the background.
      await waitForDirectory(path)
    }
    await saveAll(file(path), [save(1, 1, 'a')])
  })
})
