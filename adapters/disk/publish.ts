import { dirname, join, relative, resolve, sep } from 'node:path'
import { StorageError } from '../../lib/protocol/errors.ts'
import { writeAll } from './append.ts'
import {
  O_CREAT,
  O_RDONLY,
  O_RDWR,
  O_TRUNC,
  O_WRONLY,
  promisify,
  type FileSystem,
} from './fileSystem.ts'

/**
 * The one atomic write: gives a draft whose bytes are durable its name. A crash leaves the old file or the new one.
 * `attempt` runs each step, and may repeat it.
 */
export async function publish(
  files: FileSystem,
  draft: string,
  path: string,
  attempt = (step: () => Promise<void>) => step(),
): Promise<void> {
  await attempt(() => files.rename(draft, path))
  await attempt(() => syncDirectory(files, dirname(path)))
}

export const draftOf = (path: string): string => `${path}.new`

/** Writes a draft and publishes it. `flags` of 0 write over the beginning of a draft that exists. */
export async function replaceFile(
  files: FileSystem,
  path: string,
  content: Uint8Array,
  flags = O_CREAT | O_TRUNC,
): Promise<void> {
  const fd = await files.open(draftOf(path), O_WRONLY | flags)
  try {
    await promisify((done) => writeAll(files, fd, content, 0, done))
    await files.sync(fd)
  } finally {
    await files.close(fd)
  }
  await publish(files, draftOf(path), path)
}

/** Creates the directory and its missing parents, durably. */
export async function makeDirectory(files: FileSystem, directory: string): Promise<void> {
  const path = resolve(directory)
  const first = await files.makeDirectory(path)
  if (first === undefined) return
  const parent = dirname(resolve(first))
  const steps = relative(parent, path).split(sep)
  for (let i = 0; i < steps.length; i++) {
    await syncDirectory(files, join(parent, ...steps.slice(0, i)))
  }
}

/** Makes a file durable. Opens it for writing, as Windows requires. */
export const syncFile = (files: FileSystem, path: string): Promise<void> =>
  syncPath(files, path, O_RDWR)

async function syncPath(files: FileSystem, path: string, flags: number): Promise<void> {
  const fd = await files.open(path, flags)
  try {
    await files.sync(fd)
  } finally {
    await files.close(fd)
  }
}

/** Makes new and renamed files of a directory durable. Windows does so by itself and refuses the call. */
export async function syncDirectory(files: FileSystem, directory: string): Promise<void> {
  if (process.platform === 'win32') return
  await syncPath(files, directory, O_RDONLY).catch((cause: unknown) => {
    const { code = '' } = cause as NodeJS.ErrnoException
    if (!['EINVAL', 'ENOTSUP'].includes(code)) throw cause
    throw new StorageError(
      `the file system of ${directory} cannot sync a directory (${code}), so a power cut could lose acknowledged writes. ` +
        'Some network drives and shared folders of virtual machines lack this: use a local disk or a volume',
      { cause },
    )
  })
}
