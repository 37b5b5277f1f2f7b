import { once } from 'node:events'
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs'
import timers from 'node:timers'
import threads, { type Worker } from 'node:worker_threads'
import { afterEach, expect, it, vi } from 'vitest'
import { ask } from '../../../adapters/disk/calls.ts'
import { DiskThread } from '../../../adapters/disk/thread.ts'
import { Mailbox } from '../../../adapters/disk/threadProgram.ts'
import { file } from '../../../adapters/storage/file.ts'
import { chunksOf, mark, read, write } from '../../../extensions/testing/laws/storage/chunks.ts'
import { batch, run, save } from '../../../extensions/testing/laws/storage/run.ts'
import { temporaryDirectories } from '../storage/directories.ts'

const directory = temporaryDirectories()
afterEach(() => void vi.restoreAllMocks())

/** Notes the threads that start, and lets a test end their idle time at once. */
function watchThreads() {
  const workers: Worker[] = []
  process.on('worker', (worker) => workers.push(worker))
  const { calls } = vi.spyOn(timers, 'setTimeout').mock
  return {
    workers,
    idleTimes: () => calls.map(([, ms]) => ms),
    endIdleTime: () => calls.forEach(([onIdle]) => onIdle()),
  }
}

/** A thread that appends texts to a file of the main thread. */
function appender() {
  const [thread, path] = [new DiskThread(), directory()]
  mkdirSync(path, { recursive: true })
  const fd = openSync(`${path}/text`, 'a')
  return {
    append: (text: string) => ask(thread, 'write', fd, Buffer.from(text), 0, text.length, null),
    close: () => (closeSync(fd), readFileSync(`${path}/text`, 'utf8')),
  }
}

it('the thread for snapshots ends while the latest snapshot stays readable', async () => {
  const { workers, endIdleTime } = watchThreads()
  const storage = run(file(directory()), [save(1, 1, 'a', batch(1, 1, ['x']))])
  await storage.acknowledged(1)
  const bytes = Buffer.from('state')
  await write(storage, chunksOf(mark(1, 1), bytes))
  expect(workers).toHaveLength(2)
  endIdleTime()
  await expect.poll(() => workers.map(({ threadId }) => threadId > 0)).toEqual([true, false])
  expect((await read(storage, 1))?.bytes).toEqual(bytes)
  storage.save$.complete()
  expect(await storage.ended()).toBeUndefined()
})

it('a call runs once, whether it arrives just before or just after the end of the idle time', async () => {
  const { workers, endIdleTime } = watchThreads()
  const { append, close } = appender()
  await append('a')
  const before = append('b')
  endIdleTime()
  await before
  expect(workers).toHaveLength(1)
  endIdleTime()
  await Promise.all([append('c'), once(workers[0]!, 'exit')])
  await append('d')
  expect([close(), workers.length]).toEqual(['abcd', 2])
})

it('a thread that is soon needed again gets the old shared memory, and waits longer', async () => {
  const { idleTimes, endIdleTime } = watchThreads()
  const slots = vi.spyOn(Mailbox.prototype, 'sendSlot').mock.calls
  const { append, close } = appender()
  await append('a')
  endIdleTime()
  await append('b')
  endIdleTime()
  vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 31_000)
  await append('c')
  expect(idleTimes()).toEqual([3_000, 30_000, 3_000])
  expect([close(), new Set(slots.flat()).size]).toEqual(['abc', 1])
})

const { Worker: RealWorker } = threads

it.each([
  [
    'is refused',
    function () {
      throw new Error('no memory')
    },
  ],
  [
    'fails later',
    function () {
      return new RealWorker('throw new Error("no descriptor")', { eval: true })
    },
  ],
])('the pool runs the calls of a thread whose second start %s', async (_, create) => {
  const { endIdleTime } = watchThreads()
  const { append, close } = appender()
  await append('a')
  endIdleTime()
  vi.spyOn(threads, 'Worker').mockImplementation(create)
  await append('b')
  await append('c')
  expect(close()).toBe('abc')
})
