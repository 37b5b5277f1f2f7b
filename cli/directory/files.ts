import { randomBytes } from 'node:crypto'
import { existsSync, rmSync, statSync } from 'node:fs'
import { lchown, open, realpath, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { take } from 'rxjs'
import { pool } from '../../adapters/disk/calls.ts'
import { poolFileSystem } from '../../adapters/disk/fileSystem.ts'
import { publish } from '../../adapters/disk/publish.ts'
import { writeTo } from '../../adapters/disk/wholeFiles.ts'
import { stopSignal$ } from '../signals.ts'

export type Write = (bytes: string | Uint8Array) => Promise<void>

/** Writes a file that only its owner can read. An older file stays until the new one is whole and on disk. */
export async function replaceFile<T>(path: string, fill: (write: Write) => Promise<T>): Promise<T> {
  const found = statSync(path, { throwIfNoEntry: false })
  if (found?.isDirectory()) throw new Error(`${path} is a directory: expected the name of a file`)
  // Pipes and devices must stay what they are.
  if (found?.isFile() === false) return writeFile(path, fill)
  if (!existsSync(dirname(path))) throw new Error(`there is no directory ${dirname(path)}`)
  const target = found === undefined ? path : await realpath(path)
  const draft = `${target}.${randomBytes(4).toString('hex')}.part`
  const interrupted = stopSignal$.pipe(take(1)).subscribe(() => {
    rmSync(draft, { force: true })
    process.exit(1)
  })
  try {
    const result = await writeFile(draft, fill)
    if (found !== undefined && process.geteuid?.() === 0) await lchown(draft, found.uid, found.gid)
    await publish(poolFileSystem, draft, target)
    return result
  } finally {
    interrupted.unsubscribe()
    await rm(draft, { force: true })
  }
}

async function writeFile<T>(path: string, fill: (write: Write) => Promise<T>): Promise<T> {
  const file = await open(path, 'w', 0o600)
  try {
    const result = await fill((bytes) => writeTo(pool, file.fd, bytes))
    const kind = await file.stat()
    if (kind.isFile() || kind.isBlockDevice()) await file.sync()
    return result
  } finally {
    await file.close()
  }
}
