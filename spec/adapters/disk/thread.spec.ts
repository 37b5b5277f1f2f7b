import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs'
import type { Worker } from 'node:worker_threads'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { writeAll } from '../../../adapters/disk/append.ts'
import { ask, pool } from '../../../adapters/disk/calls.ts'
import {
  fileSystemOn,
  O_CREAT,
  O_RDONLY,
  O_RDWR,
  promisify,
} from '../../../adapters/disk/fileSystem.ts'
import { NoteFile } from '../../../adapters/disk/noteFile.ts'
import { DiskThread, noteThread } from '../../../adapters/disk/thread.ts'
import { someBytes } from '../../../extensions/testing/laws/storage/chunks.ts'
import { temporaryDirectories } from '../storage/directories.ts'

const directories = temporaryDirectories()
function directory(): string {
  const path = directories()
  mkdirSync(path, { recursive: true })
  return path
}

describe.each([
  ['a thread', new DiskThread()],
  ['the pool', pool],
])('on %s', (_, caller) => {
  const files = fileSystemOn(caller)

  it('files that are written and read at the same time keep their bytes', async () => {
    const path = directory()
    const roundTrip = async (length: number, seed: number): Promise<boolean> => {
      const bytes = Buffer.alloc(length, someBytes(1_001, seed))
      const fd = await files.open(`${path}/${seed}`, O_RDWR | O_CREAT)
      await promisify((done) => writeAll(files, fd, bytes, 0, done))
      await files.close(fd)
      return bytes.equals(await files.readFile(`${path}/${seed}`))
    }
    const lengths = [1, 4_096, (4 << 20) + 1, 9 << 20]
    expect(await Promise.all(lengths.map(roundTrip))).toEqual(lengths.map(() => true))
  })

  it("an error has the system's code, call and path", async () => {
    const path = `${directory()}/missing`
    const error: unknown = await files.open(path, O_RDONLY).catch((it: unknown) => it)
    expect(error).toMatchObject({ code: 'ENOENT', syscall: 'open', path })
    expect(String(error)).toContain(`ENOENT: no such file or directory, open '${path}'`)
  })
})

it('an idle thread ends only after its last file is closed, whoever closes that', async () => {
  const [keeping, ending] = [new DiskThread(), new DiskThread()]
  const path = `${directory()}/file`
  const openOn = async (thread: DiskThread): Promise<[Worker, number]> => {
    const started = once(process, 'worker') as Promise<[Worker]>
    const fd = await ask<number>(thread, 'open', path, O_RDWR | O_CREAT)
    return [(await started)[0], fd]
  }
  const [, kept] = await openOn(keeping)
  const [worker, closed] = await openOn(ending)
  const posted = vi.spyOn(worker, 'postMessage')
  await ask(keeping, 'close', closed)
  expect(posted).toHaveBeenCalledWith(['close', [closed], 'message'])
  await expect.poll(() => worker.threadId).toBe(-1)
  await ask(ending, 'write', kept, 'later', 0)
  await ask(ending, 'close', kept)
  expect(readFileSync(path, 'utf8')).toBe('later')
})

it('after a thread has died, calls on its files fail, and others work', async () => {
  const thread = new DiskThread()
  const started = once(process, 'worker')
  const fd = await ask<number>(thread, 'open', '.', O_RDONLY)
  const [worker] = (await started) as [Worker]
  void worker.terminate()
  const died = 'the thread for the disk has ended'
  await expect(ask(thread, 'stat', '.')).rejects.toThrow(died)
  await expect(ask(thread, 'close', fd)).rejects.toThrow(died)
  expect(await ask(thread, 'readdir', directory())).toEqual([])
  expect(thread.usesPool).toBe(false)
})

describe('a note', () => {
  async function opened() {
    const path = `${directory()}/note`
    const file = new NoteFile(path, undefined)
    onTestFinished(() => file.close())
    await file.open()
    return { path, file, read: () => readFileSync(path, 'utf8') }
  }

  it('is in its file when the write returns', async () => {
    // A clock that runs backwards gives a starved thread all the time that it needs.
    let now = 1e9
    const { file, read } = await opened()
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => (now -= 60_000))
    onTestFinished(() => clock.mockRestore())
    for (let line = 100; line < 200; line++)
      expect([file.write(String(line)), read()]).toEqual([true, String(line)])
  })

  it.skipIf(process.platform === 'win32')(
    'is late on a hanging disk, and then gets the latest line',
    async () => {
      const { path, file, read } = await opened()
      execFileSync('mkfifo', [`${path}.fifo`])
      const blocked = ask<number>(noteThread, 'open', `${path}.fifo`, O_RDONLY)
      expect(['a', 'b', 'c'].map((line) => file.write(line))).toEqual([false, false, false])
      closeSync(openSync(`${path}.fifo`, 'w'))
      await ask(noteThread, 'close', await blocked)
      await file.close()
      expect(read()).toBe('c')
    },
  )
})
