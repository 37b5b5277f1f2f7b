import { promises as fs } from 'node:fs'

/** Linux file systems that only one machine can use: ext, XFS, Btrfs, tmpfs, overlay, ZFS, F2FS, bcachefs. */
export const LOCAL_FILE_SYSTEMS = [
  0xef53, 0x58465342, 0x9123683e, 0x01021994, 0x794c7630, 0x2fc12fc1, 0xf2f52010, 0xca451a4e,
]

/** What `statfs` returns. Node.js 20 and 22 leave out `frsize`. */
export interface Blocks {
  readonly type: number
  readonly bsize: number
  readonly frsize?: number
  readonly blocks: number
  readonly bavail: number
}

/** Bytes of a file system. */
export interface Space {
  readonly free: number
  readonly size: number
}

const [NFS, CEPH, FUSE] = [0x6969, 0x00c36400, 0x65735546]
const PAGE = 4096

/**
 * Resolves with the free and total bytes of the file system that holds `path`, or with `undefined` if the runtime
 * cannot tell. Node.js 20, 22 and Deno cannot on FUSE, which includes the bind mounts of Docker Desktop.
 */
export async function diskSpace(path: string): Promise<Space | undefined> {
  return spaceOf(await fs.statfs(path))
}

export function spaceOf(stats: Blocks): Space | undefined {
  const unit = unitOf(stats)
  return unit === undefined ? undefined : { free: stats.bavail * unit, size: stats.blocks * unit }
}

/** Linux counts blocks in `frsize`. `bsize` is the best size of a transfer, and 256 times larger on virtiofs. */
function unitOf({ type, bsize, frsize }: Blocks): number | undefined {
  // Deno copies `bsize` into `frsize`.
  const isCopy = process.versions.deno !== undefined && frsize === bsize
  if (frsize !== undefined && frsize > 0 && !isCopy) return frsize
  if (process.platform !== 'linux') return bsize
  if ([...LOCAL_FILE_SYSTEMS, NFS, CEPH].includes(type)) return bsize
  return type !== FUSE && bsize <= PAGE ? bsize : undefined
}
