import { factsOf } from '../../../disk/blocking.ts'
import { DatabaseInUse } from '../errors.ts'

/** Checks that the files which SQLite has open are those that the next start will open. */
export class OpenFiles {
  readonly #files: { readonly path: string; readonly inode: bigint | undefined; size: bigint }[]
  #shorteners = 0

  constructor(database: string) {
    const paths = [database, `${database}-wal`]
    this.#files = paths.map((path) => ({ path, inode: factsOf(path)?.ino, size: 0n }))
    this.check()
  }

  check(): void {
    for (const file of this.#files) {
      const stats = factsOf(file.path)
      if (stats === undefined || stats.ino !== file.inode || stats.size < file.size) {
        throw new DatabaseInUse(
          `another program deleted, replaced or cut ${file.path}: start the node again with its log`,
        )
      }
      if (this.#shorteners === 0) file.size = stats.size
    }
  }

  /** A commit can cut the WAL. */
  setWalSize(size: number): void {
    if (this.#shorteners === 0) this.#files[1]!.size = BigInt(size)
  }

  /** Runs a checkpoint, which can cut both files. */
  async shorten<T>(checkpoint: () => Promise<T>): Promise<T> {
    this.check()
    this.#shorteners++
    for (const file of this.#files) file.size = 0n
    const result = await checkpoint().finally(() => this.#shorteners--)
    this.check()
    return result
  }
}
