import { promises as fs, statfsSync } from 'node:fs'
import { constants } from 'node:os'
import { Observable, type Subscriber } from 'rxjs'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { waitForSpace } from '../../../adapters/storage/lmdb/waitForSpace.ts'
import type { DiskEvent } from '../../../lib/protocol/storage.ts'

const disk = { free: 0 }
beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** A commit whose first attempt fails with this number. */
function commit(code: number, free: number) {
  disk.free = free
  const statfs = vi
    .spyOn(fs, 'statfs')
    .mockImplementation(() => Promise.resolve({ ...statfsSync('.'), bavail: disk.free }))
  onTestFinished(() => statfs.mockRestore())
  const events: unknown[] = []
  let owner!: Subscriber<DiskEvent>
  new Observable<DiskEvent>((subscriber) => void (owner = subscriber)).subscribe((event) =>
    events.push(event.type === 'notice' ? event.code : event),
  )
  const write = vi.fn(() => Promise.resolve())
  write.mockRejectedValueOnce(Object.assign(new Error('refused'), { code }))
  const outcome = waitForSpace('data', owner, write)([['key', new Uint8Array(9)]]).catch(String)
  return { events, owner, write, outcome }
}

const onPosix = it.skipIf(process.platform === 'win32')

onPosix.each(['ENOSPC', 'EIO'] as const)('LMDB waits on a full disk after %s', async (name) => {
  const { events, write, outcome } = commit(constants.errno[name], 0)
  await vi.advanceTimersByTimeAsync(5000)
  expect(events.splice(0)).toEqual(['no-space', { type: 'space', isShort: true }])
  expect(write).toHaveBeenCalledTimes(1)
  disk.free = 1e9
  await vi.advanceTimersByTimeAsync(1000)
  expect(await outcome).toBeUndefined()
  expect(events).toEqual(['space-again', { type: 'space', isShort: false }])
  expect(write).toHaveBeenCalledTimes(2)
})

onPosix('LMDB repeats no commit that a disk with space refuses', async () => {
  expect(await commit(constants.errno.EIO, 1e9).outcome).toBe('Error: refused')
})

onPosix('a stop ends the wait of LMDB', async () => {
  const { owner, outcome } = commit(constants.errno.ENOSPC, 0)
  await vi.advanceTimersByTimeAsync(10)
  owner.unsubscribe()
  expect(await outcome).toBe('Error: refused')
})
