import type { FileSystem } from '../../../disk/fileSystem.ts'
import type { IoThrottle } from './ioThrottle.ts'
import { fileLength } from './snapshotFile.ts'
import type { OpenSnapshot } from './snapshotReader.ts'

/** Bytes freed per step. */
const STEP_BYTES = 1 << 20

/**
 * Frees the disk space of a replaced snapshot step by step, and closes it. Freeing it at once blocks all
 * writes: 16 to 43 ms for 210 MB.
 */
export async function truncateGradually(
  files: FileSystem,
  snapshot: OpenSnapshot,
  throttle: IoThrottle,
): Promise<void> {
  const { fd } = snapshot
  try {
    // A copy by hard links, as with `cp -al`, still needs the bytes.
    if (fileLength(snapshot) > STEP_BYTES && (await files.countLinks(fd)) > 1) return
    for (
      let length = fileLength(snapshot) - STEP_BYTES;
      length > 0 && !throttle.isFlushed;
      length -= STEP_BYTES
    ) {
      await throttle.run(() => files.truncate(fd, length))
    }
  } finally {
    await files.close(fd)
  }
}
