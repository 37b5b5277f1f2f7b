import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { DirectoryLocked } from '../../../lib/protocol/errors.ts'
import {
  codeOf,
  nodeFileSystem as files,
  readIfThere,
  removeIfThere,
} from '../../disk/fileSystem.ts'

/** Releases a lock. */
export type Release = () => Promise<void>

/** How often a holder renews the file, and how long after the last change it counts as dead. */
export interface LivenessTiming {
  readonly interval: number
  readonly timeout: number
}

const TIMING: LivenessTiming = { interval: 1_000, timeout: 15_000 }

/** Name of the file that a holder renews for servers on other machines that share the directory. */
export const LIVENESS_FILE = 'lock.alive'

/** Content of the file. */
interface Liveness {
  /** Random id of this lock. */
  readonly holder: string
  /** Equal for servers that can see each other's sockets. There the kernel tells at once if a holder is dead. */
  readonly reach: string
  readonly beat: number
}

/**
 * Resolves when no holder that the kernel lock cannot detect is alive, and removes the file of a dead one.
 *
 * Rejects with `DirectoryLocked` if the file changes within `timing.timeout`, or if `isLeaving`.
 */
export async function awaitDeadHolder(
  directory: string,
  reach: string,
  isLeaving: () => boolean,
  timing: LivenessTiming = TIMING,
  name = LIVENESS_FILE,
): Promise<void> {
  const path = join(directory, name)
  const first = await read(path)
  if (first === undefined) return
  // Compare contents, not times: the clocks of two machines may differ.
  const isGone = async (): Promise<boolean> => {
    const now = await read(path)
    if (now !== undefined && now !== first) throw new DirectoryLocked(directory)
    return now === undefined
  }
  if (parseLiveness(first)?.reach !== reach) {
    for (let waited = 0; waited < timing.timeout; waited += timing.interval / 2) {
      await sleep(timing.interval / 2)
      if (await isGone()) return
      if (isLeaving()) throw new DirectoryLocked(directory)
    }
  }
  // Removing takes a lock of the same kind, or a slower server could remove the next holder's file.
  const claim = `${name}.claim`
  await awaitDeadHolder(directory, reach, isLeaving, timing, claim)
  const release = await renewLiveness(directory, reach, () => undefined, timing, claim)
  try {
    if (!(await isGone())) await removeIfThere(files, path)
  } finally {
    await release()
  }
}

/**
 * Creates the file and renews it until the returned function is called.
 *
 * Calls `lost` if another server has replaced the file, because this one was suspended for too long. Rejects
 * with `DirectoryLocked` if another server created it first.
 */
export async function renewLiveness(
  directory: string,
  reach: string,
  lost: () => void,
  { interval }: LivenessTiming = TIMING,
  name = LIVENESS_FILE,
): Promise<Release> {
  const path = join(directory, name)
  const holder = randomUUID()
  let beat = 0
  const write = (flag: 'wx' | 'r+'): Promise<void> => {
    // Always the same length: the file is overwritten in place, and a reader never finds it empty.
    const liveness: Liveness = { holder, reach, beat: 1e9 + ++beat }
    return files.writeText(path, JSON.stringify(liveness), flag)
  }
  const renew = async (): Promise<void> => {
    const found = await read(path)
    if (found === undefined) return write('wx')
    // The file is empty if the disk was full when it was created.
    if (found === '' || parseLiveness(found)?.holder === holder) return write('r+')
    clearInterval(timer)
    lost()
  }
  let renewed = Promise.resolve()
  // Other errors, such as a full disk, are ignored: the next renewal tries again.
  await write('wx').catch((error: unknown) => {
    if (codeOf(error) === 'EEXIST') throw new DirectoryLocked(directory)
  })
  const timer = setInterval(() => {
    renewed = renewed.then(renew).catch(() => undefined)
  }, interval)
  timer.unref()
  return async () => {
    clearInterval(timer)
    await renewed
    const found = await read(path).catch(() => undefined)
    if (found !== undefined && parseLiveness(found)?.holder === holder)
      await files.remove(path).catch(() => {})
  }
}

const read = (path: string): Promise<string | undefined> => readIfThere(files, path)

/** Returns `undefined` if the file is incomplete. */
function parseLiveness(text: string): Liveness | undefined {
  try {
    return JSON.parse(text) as Liveness
  } catch {
    return undefined
  }
}
