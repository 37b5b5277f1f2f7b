import fs from 'node:fs'
import { ignoreElements, merge, Subject } from 'rxjs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { withBookmarkFile } from '../../../adapters/storage/bookmarkFile.ts'
import type { DiskEvent, DiskRequest } from '../../../lib/protocol/storage.ts'
import { temporaryDirectories } from './directories.ts'

const directories = temporaryDirectories()

/** A real bookmark beside a log whose saves finish when the test says so, in virtual time. */
function started() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  const directory = directories()
  fs.mkdirSync(directory, { recursive: true })
  const [request$, event$] = [new Subject<DiskRequest>(), new Subject<DiskEvent>()]
  const storage = withBookmarkFile(
    (requests) => merge(event$, requests.pipe(ignoreElements())),
    () => directory,
    {},
  )
  const running = storage(request$).subscribe()
  event$.next({ type: 'restored', term: 0, vote: undefined, batches: [] })
  const { writeSync } = fs
  const writesHere = vi.spyOn(fs, 'writeSync')
  onTestFinished(() => {
    running.unsubscribe()
    writesHere.mockRestore()
    vi.useRealTimers()
  })
  let [asked, finished] = [0, 0]
  const place = storage.openBookmark!()!
  return {
    writesHere,
    write: (text: string) => place.write(text),
    read: () => /^\d+ (.*)\n/.exec(fs.readFileSync(`${directory}/bookmark`, 'utf8'))?.[1],
    save: () =>
      request$.next({ type: 'save', sequence: ++asked, term: 1, vote: undefined, batches: [] }),
    finish: () => event$.next({ type: 'saved', sequence: ++finished, term: 1 }),
    writeSlowly(): void {
      writesHere.mockImplementationOnce((...args: Parameters<typeof writeSync>) => {
        vi.advanceTimersByTime(26)
        return writeSync(...args)
      })
      expect(place.write('slow')).toBe(true)
    },
  }
}

type Story = (disk: ReturnType<typeof started>) => unknown

const pass = (ms: number) => vi.advanceTimersByTime(ms)

const SOUND: Record<string, Story> = {
  'that is idle': () => pass(10_000),
  'with a young save': ({ save }) => (save(), pass(99)),
  'that is idle after a save': ({ save, finish }) => (save(), finish(), pass(10_000)),
  'that always has a save under way': ({ save, finish }) => {
    save()
    for (let i = 0; i < 20; i++) [save, () => pass(90), finish].forEach((it) => it())
    pass(50)
  },
  'whose answer waits behind a blocked event loop': ({ save }) => (save(), pass(100)),
  'that has finished a late save': ({ save, finish }) => (save(), save(), pass(500), finish()),
  'a second after a slow bookmark': ({ writeSlowly }) => (writeSlowly(), pass(1_000)),
}

const LATE: Record<string, Story> = {
  'that finishes no save': ({ save }) => (save(), pass(102)),
  'that stops after a save': ({ save, finish }) => (save(), save(), finish(), pass(204)),
  'that is late again': ({ save, finish }) => (save(), save(), pass(500), finish(), pass(102)),
  'after a slow bookmark': ({ writeSlowly }) => (writeSlowly(), pass(999)),
}

describe('the bookmark', () => {
  it.each(Object.entries(SOUND))('is in its file at once on a disk %s', (_, story) => {
    const disk = started()
    story(disk)
    for (const text of ['a longer one', 'b'])
      expect([disk.write(text), disk.read()]).toEqual([true, text])
  })

  it.each(Object.entries(LATE))('is left to a thread on a disk %s', async (_, story) => {
    const disk = started()
    story(disk)
    disk.writesHere.mockClear()
    expect(['a', 'b', 'c'].map(disk.write)).toEqual([false, false, false])
    while (disk.read() !== 'c') await new Promise(setImmediate)
    expect(disk.writesHere).not.toHaveBeenCalled()
  })

  it('is not overwritten by an older line that the thread still has', async () => {
    const disk = started()
    LATE['that finishes no save']!(disk)
    disk.write('old')
    disk.finish()
    expect(disk.write('new')).toBe(false)
    while (disk.read() !== 'new') await new Promise(setImmediate)
    expect([disk.write('next'), disk.read()]).toEqual([true, 'next'])
  })

  it('reports a failed write, and tries again with the next line', () => {
    const disk = started()
    disk.writesHere.mockImplementationOnce(() => {
      throw new Error('ENOSPC')
    })
    expect([disk.write('a'), disk.write('b'), disk.read()]).toEqual([false, true, 'b'])
  })
})
