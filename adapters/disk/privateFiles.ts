// For the files that `calls.ts` does not create: those of an earlier release, and those of a database's library.
import { ask, callHere, type Caller } from './calls.ts'

const OF_OTHERS = 0o077

/** Never rejects: a file system may have no modes, and only the owner of a file can change them. */
export async function closeToOthers(caller: Caller, path: string): Promise<void> {
  try {
    const { mode } = await ask<{ mode: number }>(caller, 'stat', path)
    if ((mode & OF_OTHERS) !== 0) await ask(caller, 'chmod', path, mode & 0o7777 & ~OF_OTHERS)
  } catch {
    // The server can still work.
  }
}

/** The directory itself stays as it is, because it may have the files of other programs. */
export async function closeOwnFiles(
  caller: Caller,
  directory: string,
  isOwn: (name: string) => boolean,
): Promise<void> {
  const names = await ask<string[]>(caller, 'readdir', directory).catch(() => [])
  for (const name of names.filter(isOwn)) await closeToOthers(caller, `${directory}/${name}`)
}

/** Creates an empty file before a library would. It opens no file that exists, so it drops no lock. */
export function reserveFile(path: string): void {
  const fd = callHere('open', [path, 'wx'])
  if (fd !== undefined) callHere('close', [fd])
}
