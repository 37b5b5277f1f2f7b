import type * as Fs from 'node:fs'
import { crc32 } from '../../lib/support/crc32.ts'
import type { Bookmarked, BookmarkPlace } from '../../lib/types/adapterTypes.ts'

/** The file is synced this long after a write, beside the log. */
const SYNC_MS = 1_000

/**
 * Keeps the node's bookmark in a file of its own, which earlier versions ignore. A write reaches the operating system at once,
 * so it survives the end of the process without a sync.
 */
export function bookmarkFile(
  directory: () => string,
  { suffix = '', syncs = true } = {},
): Required<Bookmarked> {
  return {
    openBookmark: () => {
      // `level()` also runs in browsers, whose bundlers must see no import.
      const runtime = (globalThis as { process?: Partial<NodeJS.Process> }).process
      const fs = runtime?.getBuiltinModule?.('node:fs')
      return fs && new BookmarkFile(fs, directory(), `${directory()}/bookmark${suffix}`, syncs)
    },
  }
}

/** An error leaves the earlier bookmark, or none. The node then puts its bookmark into a save. */
class BookmarkFile implements BookmarkPlace {
  readonly text: string | undefined
  #fd: number | undefined
  #timer: ReturnType<typeof setTimeout> | undefined
  #isSyncing = false
  #isClosed = false

  constructor(
    private readonly fs: typeof Fs,
    readonly directory: string,
    private readonly path: string,
    private readonly syncs: boolean,
  ) {
    try {
      // The rest of a longer bookmark may follow the line.
      const [line = ''] = fs.readFileSync(path, 'utf8').split('\n')
      const text = line.slice(line.indexOf(' ') + 1)
      if (text !== '' && lineOf(text) === `${line}\n`) this.text = text
    } catch {
      // A new directory has no bookmark, nor has one of an earlier version.
    }
  }

  write(text: string): boolean {
    const { fs } = this
    if (this.#isClosed) return false
    try {
      const line = lineOf(text)
      this.#fd ??= fs.openSync(this.path, fs.constants.O_WRONLY | fs.constants.O_CREAT)
      if (this.syncs) this.#timer ??= setTimeout(() => this.#sync(), SYNC_MS)
      return fs.writeSync(this.#fd, line, 0) === Buffer.byteLength(line)
    } catch {
      return false
    }
  }

  #sync(): void {
    this.#timer = undefined
    if (this.#isSyncing) return void (this.#timer = setTimeout(() => this.#sync(), SYNC_MS))
    this.#isSyncing = true
    this.fs.fdatasync(this.#fd!, () => {
      this.#isSyncing = false
      if (this.#isClosed) this.close()
    })
  }

  close(): void {
    clearTimeout(this.#timer)
    this.#isClosed = true
    if (this.#fd === undefined || this.#isSyncing) return
    try {
      this.fs.closeSync(this.#fd)
    } catch {
      // The descriptor is gone after an error too.
    }
    this.#fd = undefined
  }
}

const lineOf = (text: string): string => `${crc32(Buffer.from(text))} ${text}\n`
