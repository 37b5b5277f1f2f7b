import { constants } from 'node:os'
import type { Subscriber } from 'rxjs'
import { messageOf } from '../../../lib/protocol/errors.ts'
import type { DiskEvent } from '../../../lib/protocol/storage.ts'
import type { StoreWrite } from '../custom/keyValueStore.ts'
import { Shortage, spaceNotice } from '../../disk/shortage.ts'
import { diskSpace } from '../../disk/freeSpace.ts'

type Write = (changes: readonly StoreWrite[]) => Promise<void>

/** Room for the pages of the tree that a commit copies. */
const SPARE_BYTES = 256 * 1024

/** LMDB passes on the system's numbers. On Windows, these are `ERROR_HANDLE_DISK_FULL` and `ERROR_DISK_FULL`. */
const FULL: readonly unknown[] =
  process.platform === 'win32' ? [39, 112] : [constants.errno.ENOSPC, constants.errno.EDQUOT]

/** LMDB maps its new lock file into memory. If the disk has no space for that, the system kills the process. */
export function waitForFirstSpace(directory: string, owner: Subscriber<DiskEvent>): Promise<void> {
  const space = spaceOf(owner, (isShort) => owner.next(spaceNotice(directory, isShort)))
  return space.wait(async () => {
    if (await lacksRoom(directory, [])) throw noSpace(`the disk of ${directory} is full`)
  })
}

/** Repeats a commit that a full disk refuses. That is safe, because a failed commit changes no page that is in use. */
export function waitForSpace(directory: string, owner: Subscriber<DiskEvent>, write: Write): Write {
  const space = spaceOf(owner, (isShort) => {
    owner.next(spaceNotice(directory, isShort))
    owner.next({ type: 'space', isShort })
  })
  return (changes) => {
    let refusal: Error | undefined
    return space.wait(async () => {
      // LMDB prints each failure, so a hopeless attempt is left out.
      if (refusal !== undefined && (await lacksRoom(directory, changes))) throw refusal
      try {
        await write(changes)
      } catch (error) {
        const { code } = error as { code?: unknown }
        // LMDB reports a write that fits only in part as `EIO`.
        const isCut = code === constants.errno.EIO && (await lacksRoom(directory, changes))
        if (!isCut && !FULL.includes(code)) throw error
        throw (refusal = noSpace(messageOf(error)))
      }
    })
  }
}

function spaceOf(owner: Subscriber<DiskEvent>, notify: (isShort: boolean) => void): Shortage {
  const closing = new AbortController()
  owner.add(() => closing.abort())
  return new Shortage('space', notify, closing.signal)
}

async function lacksRoom(directory: string, changes: readonly StoreWrite[]): Promise<boolean> {
  const bytes = changes.reduce((sum, [, value]) => sum + (value?.length ?? 0), SPARE_BYTES)
  return ((await diskSpace(directory))?.free ?? Infinity) < bytes
}

const noSpace = (message: string): Error => Object.assign(new Error(message), { code: 'ENOSPC' })
