import { messageOf, StorageError } from '../../lib/protocol/errors.ts'
import { ask, pool, type CallName } from '../disk/calls.ts'

// `level()` also runs in browsers, so this cannot import `disk/publish.ts`.

/** Writes the next file `replaced-N.backup` durably. Only a fault of the disk rejects with `StorageError`. */
export async function writeReplaced(
  directory: string,
  backup: AsyncIterable<Uint8Array>,
): Promise<string> {
  let number = 1
  const names = await call<string[]>('readdir', directory)
  while (names.includes(`replaced-${number}.backup`)) number++
  const path = `${directory}/replaced-${number}.backup`
  const draft = `${path}.new`
  try {
    await withSync(draft, 'w', async (fd) => {
      for await (const bytes of backup) await call('writeFile', fd, bytes)
    })
    await call('rename', draft, path)
    // Windows syncs a directory by itself, and refuses the call.
    if (process.platform !== 'win32') await withSync(directory, 'r')
    return path
  } finally {
    await call('rm', draft, { force: true })
  }
}

async function withSync(path: string, flags: string, write?: (fd: number) => Promise<void>) {
  const fd = await call<number>('open', path, flags, 0o600)
  try {
    await write?.(fd)
    await call('fsync', fd)
  } finally {
    await call('close', fd)
  }
}

const call = <T = void>(name: CallName, ...args: unknown[]): Promise<T> =>
  ask<T>(pool, name, ...args).catch((cause: unknown) => {
    throw new StorageError(
      `the repair changed nothing, because it cannot keep a backup of the present state: ${messageOf(cause)}. Remove the cause, and repair again`,
      { cause },
    )
  })
