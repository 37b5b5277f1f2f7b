import { canCreateIn } from '../../../disk/blocking.ts'
import { backgroundFileSystem as files, removeIfThere } from '../../../disk/fileSystem.ts'
import { reserveFile } from '../../../disk/privateFiles.ts'
import { publish, syncFile } from '../../../disk/publish.ts'
import { readNumber, type Connection, type Statement } from '../drivers.ts'

/** A file keeps this many free pages for new rows, or a tenth of its size. */
const SPARE_PAGES = 1024
/** More would block the event loop. */
const PAGES_PER_COMMIT = 2048
const INCREMENTAL = 2

const pragma = (connection: Connection, name: string): number =>
  readNumber(connection.prepare(`pragma ${name}`))

/** Gives free pages back to the file system. That changes no row, so each server does it by itself. */
export class Shrinker {
  readonly #freePages: Statement | undefined

  constructor(private readonly connection: Connection) {
    if (pragma(connection, 'auto_vacuum') === INCREMENTAL)
      this.#freePages = connection.prepare('pragma freelist_count')
  }

  /** Returns whether the next checkpoint shortens the file. */
  step(): boolean {
    const free = this.#freePages === undefined ? 0 : readNumber(this.#freePages)
    if (free <= SPARE_PAGES || 10 * free <= pragma(this.connection, 'page_count')) return false
    this.connection.exec(`pragma incremental_vacuum(${PAGES_PER_COMMIT})`)
    return true
  }
}

/**
 * A file of version 0.2 cannot shrink in steps. If it is half empty, this makes a copy that can, which replaces it as a
 * restore does. Unlike a plain `vacuum`, `vacuum into` keeps all row ids.
 */
export async function copyIfSparse(connection: Connection, path: string): Promise<boolean> {
  const free = pragma(connection, 'freelist_count')
  const isSparse = free > SPARE_PAGES && 2 * free > pragma(connection, 'page_count')
  if (!isSparse || pragma(connection, 'auto_vacuum') !== 0) return false
  const staged = `${path}-staged`
  try {
    reserveFile(staged)
    connection.exec(
      `pragma auto_vacuum = incremental; vacuum into '${staged.replaceAll("'", "''")}'`,
    )
    await syncFile(files, staged)
  } catch {
    // Without space for the copy, the large file still serves.
    await removeIfThere(files, staged)
    return false
  }
  await publish(files, staged, `${path}-restored`)
  return true
}

/** Large sorts and undo data go to files, if one of SQLite's folders for them is writable. */
export function tempStore(): 'file' | 'memory' {
  const { SQLITE_TMPDIR = '', TMPDIR = '' } = process.env
  return [SQLITE_TMPDIR, TMPDIR, '/var/tmp', '/usr/tmp', '/tmp', '.'].some(canCreateIn)
    ? 'file'
    : 'memory'
}
