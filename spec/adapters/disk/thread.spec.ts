import { once } from 'node:events'
import { mkdirSync, readFileSync } from 'node:fs'
import type { Worker } from 'node:worker_threads'
import { describe, expect, it, vi } from 'vitest'
import { alignedPool } from '../../../adapters/disk/alignedPool.ts'
import { append, writeAll } from '../../../adapters/disk/append.ts'
import { ask } from '../../../adapters/disk/calls.ts'
import {
  fileSystemOn,
  O_CREAT,
  O_RDONLY,
  O_RDWR,
  promisify,
  withoutSync,
} from '../../../adapters/disk/fileSystem.ts'
import { DiskThread } from '../../../adapters/disk/thread.ts'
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
  ['the pool', alignedPool],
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

  describe.each([
    ['a durable write', files],
    ['a write and a sync', { ...files, durableFlag: 0 }],
    ['a write without a sync', withoutSync(files)],
  ])('the follow-up of %s', (_, appending) => {
    async function follow(flags: number, length: number, system = appending, text = 'noted') {
      const path = directory()
      const fd = await files.open(`${path}/log`, flags | O_CREAT)
      const end = { fd: await files.open(`${path}/end`, O_RDWR | O_CREAT), text }
      const error = await promisify((done) =>
        append(system, fd, Buffer.alloc(length), 0, done, end),
      ).catch((it: unknown) => it)
      await Promise.all([files.close(fd), files.close(end.fd)])
      return { hasFailed: error !== undefined, end: readFileSync(`${path}/end`, 'utf8') }
    }

    it.each([4_096, 9 << 20])('is written after %i bytes', async (length) => {
      expect(await follow(O_RDWR, length)).toEqual({ hasFailed: false, end: 'noted' })
    })

    it('is not written after an error', async () => {
      expect(await follow(O_RDONLY, 4_096)).toEqual({ hasFailed: true, end: '' })
    })

    it.each([
      ['fits into the mailbox', 'noted'],
      ['needs a message', 'noted'.repeat(100)],
    ])('is not written after only a part of the bytes, if it %s', async (_, text) => {
      const write: typeof files.write = (fd, bytes, offset, _length, at, done, followUp) =>
        offset > 0
          ? done(new Error('EIO'), 0)
          : files.write(fd, bytes, offset, 4_096, at, done, followUp)
      const seen = await follow(O_RDWR, 8_192, { ...appending, write }, text)
      expect(seen).toEqual({ hasFailed: true, end: '' })
    })
  })

  it("an error has the system's code, call and path", async () => {
    const path = `${directory()}/missing`
    const error: unknown = await files.open(path, O_RDONLY).catch((it: unknown) => it)
    expect(error).toMatchObject({ code: 'ENOENT', syscall: 'open', path })
    expect(String(error)).toContain(`ENOENT: no such file or directory, open '${path}'`)
  })
})

it('a thread runs appends and other calls in the order in which they are made', async () => {
  const thread = new DiskThread()
  const files = fileSystemOn(thread)
  const path = directory()
  const open = (name: string) => files.open(`${path}/${name}`, O_RDWR | O_CREAT)
  const started = once(process, 'worker') as Promise<[Worker]>
  const [log, end] = [await open('log'), await open('end')]
  const [worker] = await started
  let size = 0
  const appendOne = () => {
    const followUp = { fd: end, text: String(++size) }
    return promisify((done) => writeAll(files, log, Buffer.of(size), size - 1, done, followUp))
  }
  const sizeIs = async (expected: number) =>
    expect(await ask(thread, 'fstat', log)).toMatchObject({ size: expected })
  const call = (round: string) =>
    Promise.all([...round].map((name) => (name === 'a' ? appendOne() : sizeIs(size))))
  // The thread cannot pass a message that it lacks, so it reads no later append before all are made.
  const callWithLateMessages = (round: string) => {
    const held: unknown[] = []
    const posted = vi.spyOn(worker, 'postMessage').mockImplementation((it) => void held.push(it))
    const calls = call(round)
    posted.mockRestore()
    for (const message of held) worker.postMessage(message)
    return calls
  }
  const rounds = ['a', 'aa', 'as', 'sa', 'asa', 'aas', 'a', 'a', 'ssaa']
  for (const begin of rounds.flatMap((round) =>
    [call, call, callWithLateMessages].map((how) => () => how(round)),
  )) {
    const calls = begin()
    const onEnd = vi.fn()
    calls.then(onEnd, onEnd)
    // A lost call never ends.
    await expect.poll(() => onEnd).toHaveBeenCalled()
    await calls
  }
  await Promise.all([files.close(log), files.close(end)])
  expect([...readFileSync(`${path}/log`)]).toEqual(Array.from({ length: size }, (_, i) => i + 1))
  expect(readFileSync(`${path}/end`, 'utf8')).toBe(String(size))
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
  expect(posted).toHaveBeenCalledWith(['close', [closed], undefined])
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

it.each([
  ['a thread', new DiskThread()],
  ['the pool', alignedPool],
])('%s writes and reads directly, wherever the bytes begin', async (_, caller) => {
  const files = fileSystemOn(caller)
  const fd = await files.open(`${directory()}/direct`, O_RDWR | O_CREAT | files.directFlag)
  const [bytes, found] = [Buffer.alloc(8_195, 'abc').subarray(3), Buffer.alloc(8_193).subarray(1)]
  await promisify((done) => writeAll(files, fd, bytes, 0, done))
  await files.readFull(fd, found, 0)
  await files.close(fd)
  expect(found.equals(bytes)).toBe(true)
})
