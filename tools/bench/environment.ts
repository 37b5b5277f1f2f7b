import { mkdirSync, statfsSync } from 'node:fs'
import { cpus, totalmem, type } from 'node:os'
import { resolve } from 'node:path'

/** Magic numbers of tmpfs and ramfs: these keep files in memory, where fdatasync costs nothing. */
const IN_MEMORY = [0x01021994, 0x858458f6]

/** Creates the directory. Throws if it lies in memory. */
export function directoryOnDisk(directory: string): string {
  const path = resolve(directory)
  mkdirSync(path, { recursive: true })
  if (!IN_MEMORY.includes(statfsSync(path).type)) return path
  throw new Error(`${path} is on a file system in memory: choose a directory on a disk with --dir`)
}

/** Describes the hardware and the software of this machine. */
export function describeMachine(): string {
  const [first] = cpus()
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB`
  return `${cpus().length} × ${first?.model.trim() ?? 'CPU'}, ${memory}, ${type()}, Node ${process.versions.node}`
}
