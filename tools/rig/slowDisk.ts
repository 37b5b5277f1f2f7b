import { spawnSync } from 'node:child_process'
import { truncateSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

const SOURCE = fileURLToPath(new URL('slowSyncs.c', import.meta.url))

export interface SlowDisk {
  /** A Node.js process with this environment uses the disk. */
  readonly env: NodeJS.ProcessEnv
  /** Adds this time to each sync from here on. */
  delay(ms: number): void
}

/** Builds a disk that is as fast as the real one at first. Needs Linux and a C compiler. */
export function slowDisk(directory: string): SlowDisk {
  const [library, control] = [resolve(directory, 'slowSyncs.so'), resolve(directory, 'slowSyncs')]
  const { error, status, stderr } = spawnSync('cc', ['-shared', '-fPIC', '-o', library, SOURCE])
  if (status !== 0)
    throw new Error(`slow disks need Linux and the C compiler cc: ${String(error ?? stderr)}`)
  writeFileSync(control, '')
  return {
    // With io_uring, Node.js would sync without the C library.
    env: { ...process.env, LD_PRELOAD: library, SLOW_SYNCS: control, UV_USE_IO_URING: '0' },
    delay: (ms) => truncateSync(control, ms),
  }
}
