import { constants } from 'node:os'
import { ReplaySubject, type Subscriber } from 'rxjs'
import { messageOf } from '../../../lib/errors.ts'
import type { DiskEvent } from '../../../lib/storage.ts'
import type { StoreWrite } from '../custom/keyValueStore.ts'
import { DiskSpace, spaceNotice } from '../file/diskSpace.ts'
import { diskSpace } from '../file/freeSpace.ts'

type Write = (changes: readonly StoreWrite[]) => Promise<void>

/** Room for the pages of the tree that a commit copies. */
const SPARE_BYTES = 256 * 1024

/** LMDB passes on the system's numbers. On Windows, these are `ERROR_HANDLE_DISK_FULL` and `ERROR_DISK_FULL`. */
const FULL: readonly unknown[] =
  process.platform === 'win32' ? [39, 112] : [constants.errno.ENOSPC, constants.errno.EDQUOT]

/** Repeats a commit that a full disk refuses. That is safe, because a failed commit changes no page that is in use. */
export function waitForSpace(directory: string, owner: Subscriber<DiskEvent>, write: Write): Write {
  const close$ = new ReplaySubject<void>(1)
  owner.add(() => close$.next())
  const space = new DiskSpace(close$, (isShort) => {
    owner.next(spaceNotice(directory, isShort))
    owner.next({ type: 'space', isShort })
  })
  const lacksRoom = async (changes: readonly StoreWrite[]): Promise<boolean> => {
    const bytes = changes.reduce((sum, [, value]) => sum + (value?.length ?? 0), SPARE_BYTES)
    return ((await diskSpace(directory))?.free ?? Infinity) < bytes
  }
  return (changes) => {
    let refusal: Error | undefined
    return space.wait(async () => {
      // LMDB prints each failure, so a hopeless attempt is left out.
      if (refusal !== undefined && (await lacksRoom(changes))) throw refusal
      try {
        await write(changes)
      } catch (error) {
        const { code } = error as { code?: unknown }
        // LMDB reports a write that fits only in part as `EIO`.
        const isCut = code === constants.errno.EIO && (await lacksRoom(changes))
        if (!isCut && !FULL.includes(code)) throw error
        throw (refusal = Object.assign(new Error(messageOf(error)), { code: 'ENOSPC' }))
      }
    })
  }
}
