import { messageOf, StorageError } from '../../lib/protocol/errors.ts'
import type { DiskEvent } from '../../lib/protocol/storage.ts'
import { emitEach } from '../../lib/support/emitEach.ts'
import { ask, callHere, pool, type CallName } from '../disk/calls.ts'
import { writeTo } from '../disk/wholeFiles.ts'

// `level()` also runs in browsers, so this cannot import `disk/publish.ts`.

const NAMES_SHOWN = 3

/** Adds a reminder after the load. Only a person can tell that a backup has nothing of value, so the server deletes none. */
export const mentionReplaced = (directory: () => string) =>
  emitEach<DiskEvent, DiskEvent>((event, output) => {
    output.next(event)
    if (event.type !== 'restored') return
    const all = (callHere('readdir', [directory()]) ?? []) as string[]
    const names = all.filter((name) => /^replaced-\d+\.backup(\.new)?$/.test(name))
    if (names.length === 0) return
    names.sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
    const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : ''
    const message = `repairs have left copies of the state in ${directory()}: ${names.slice(0, NAMES_SHOWN).join(', ')}${more}. The server never reads them: delete them, or move them elsewhere`
    output.next({ type: 'notice', source: 'storage', code: 'old-backups', message })
  })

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
      for await (const bytes of backup) await writeTo(pool, fd, bytes).catch(refuse)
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
  const fd = await call<number>('open', path, flags)
  try {
    await write?.(fd)
    await call('fsync', fd)
  } finally {
    await call('close', fd)
  }
}

const call = <T = void>(name: CallName, ...args: unknown[]): Promise<T> =>
  ask<T>(pool, name, ...args).catch(refuse)

function refuse(cause: unknown): never {
  throw new StorageError(
    `the repair changed nothing, because it cannot keep a backup of the present state: ${messageOf(cause)}. Remove the cause, and repair again`,
    { cause },
  )
}
