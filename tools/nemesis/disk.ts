import { mkdirSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Cleanup } from './cleanup.ts'
import { run, whyNot } from './command.ts'

/** Size of a server's disk. The file is sparse, so it occupies only what the server writes. */
const DISK_BYTES = 512 << 20

/** Mounts a file system for one server: ext4 on a loop device, or else a tmpfs. */
export function mountDisk(directory: string, cleanup: Cleanup): void {
  mkdirSync(directory, { recursive: true })
  if (whyNot(() => mountImage(directory)) !== undefined) {
    run('mount', ['-t', 'tmpfs', '-o', `size=${DISK_BYTES}`, 'tmpfs', directory])
  }
  // Unmount lazily: a server that was just killed may still hold a file open.
  cleanup.defer(() => run('umount', ['-l', directory]))
}

function mountImage(directory: string): void {
  const image = `${directory}.img`
  writeFileSync(image, '')
  truncateSync(image, DISK_BYTES)
  run('mkfs.ext4', ['-q', '-m', '0', image])
  run('mount', ['-o', 'loop', image, directory])
}

let fillers = 0

/** Interval at which the fault fills space that has become free. */
const REFILL_INTERVAL_MS = 10

/** Leave less than this free: no server could use it. */
const MIN_FREE_BYTES = 64 << 10

/** Fills the disk, and keeps it full until the returned function is called. */
export function fill(directory: string): () => void {
  const filler = join(directory, `filler-${fillers++}`)
  const parts: string[] = []
  const take = (): void => {
    for (let size = freeBytes(directory); size >= MIN_FREE_BYTES; size = Math.floor(size / 2)) {
      const part = `${filler}.${parts.length}`
      parts.push(part)
      if (whyNot(() => run('fallocate', ['-l', String(size), part])) === undefined) return
    }
  }
  take()
  const taking = setInterval(take, REFILL_INTERVAL_MS)
  return () => {
    clearInterval(taking)
    for (const part of parts) rmSync(part, { force: true })
  }
}

function freeBytes(directory: string): number {
  const { bavail, bsize } = statfsSync(directory)
  return bavail * bsize
}
