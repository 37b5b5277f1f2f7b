import { dirname } from 'node:path'
import type {
  Awaitable,
  DurableRow,
  DurableSnapshot,
  DurableWrite,
} from '../../../../lib/types/durableMachine.ts'
import { sizeOf } from '../../../disk/blocking.ts'
import {
  backgroundFileSystem,
  nodeFileSystem,
  O_CREAT,
  O_RDWR,
  promisify,
} from '../../../disk/fileSystem.ts'
import { reserveFile } from '../../../disk/privateFiles.ts'
import { syncDirectory } from '../../../disk/publish.ts'
import { unobserved } from '../../../unobserved.ts'
import { Checkpointer } from './checkpointer.ts'
import { checkUntouched, compareWithClose, recordClose } from './closeRecord.ts'
import { completeRestore, snapshotOf } from './copies.ts'
import type { Connection, Driver } from '../drivers.ts'
import { checkingError, messageOf, type DatabaseDamaged } from '../errors.ts'
import { isCorruption } from '../faults.ts'
import { findingOn } from './integrity.ts'
import { Guard } from '../statements/guard.ts'
import { hashDatabase } from '../hashes/hash.ts'
import { judgePages, readPages } from '../pages/firstRead.ts'
import { Pages, type Descriptors } from '../pages/pages.ts'
import { checkNoDamage, dropSumsIfDamaged, sumsFileOf } from './localFiles.ts'
import { OpenFiles } from './openFiles.ts'
import { checkNeedsNoClock } from '../statements/parse.ts'
import { Proofreader } from '../libsql/proofreader.ts'
import { Redo } from './redo.ts'
import { noteUnlocked, releaseIfUnlocked } from '../libsql/releaseFiles.ts'
import { Scans } from '../hashes/scans.ts'
import { copyIfSparse, Shrinker, tempStore } from './space.ts'
import type { ReadonlyDatabase, SqliteOptions } from '../types.ts'
import type { Waits } from './waits.ts'
import { Wal, WAL_BYTES } from './wal.ts'
import { frameBytesOf, trimWal, WAL_HEADER_BYTES, type Frames } from './walFile.ts'
import { checkNoRowLost, claim, rowsOf, Writer } from '../writer.ts'

/** The drivers have different defaults. A commit does not wait for the disk, because the log has its commands. */
const SETTINGS = `
  pragma busy_timeout = 1000; pragma synchronous = normal; pragma checkpoint_fullfsync = on;
  pragma foreign_keys = on; pragma secure_delete = off; pragma cache_size = -8000;
  pragma wal_autocheckpoint = 0; pragma journal_size_limit = ${WAL_BYTES}`

/** The connections to one file, from the start or a restore until the next restore or the stop. */
export class DatabaseFile<C, R> {
  readonly writer: Writer<C, R>
  readonly #reader: Guard
  readonly #wal: Wal
  readonly #files: OpenFiles
  readonly #shrinker: Shrinker
  readonly #redo: Redo
  readonly #scans: Scans
  readonly #checkpointer: Checkpointer
  readonly #proofreader: Proofreader | undefined
  readonly #closing = new AbortController()
  #schemaWrites = 0

  static async open<C, R>(
    path: string,
    driver: Driver,
    options: SqliteOptions<C, R, never, unknown>,
    waits: Waits,
    onDoubt?: (doubt: string) => void,
  ): Promise<DatabaseFile<C, R>> {
    await completeRestore(path, driver)
    await releaseIfUnlocked(path)
    await checkNoDamage(path)
    const found = await readPages(path)
    const sinceClose = await compareWithClose(path, found)
    const verdict = await judgePages(path, found)
    // SQLite gives the mode of this file to its WAL and its other files.
    reserveFile(path)
    const opened: { close(): unknown }[] = []
    const connect = (): Connection => {
      const connection = driver.connect(path)
      opened.push(connection)
      connection.exec(`${SETTINGS}; pragma temp_store = ${tempStore()}`)
      return connection
    }
    const openFile = async (file: string, flags = O_RDWR): Promise<number> => {
      const fd = await nodeFileSystem.open(file, flags)
      opened.unshift({ close: () => nodeFileSystem.close(fd) })
      return fd
    }
    try {
      const writing = connect()
      claim(writing, path)
      if (!driver.hasClock) checkNeedsNoClock(writing, path)
      const rows = rowsOf(writing)
      checkNoRowLost(writing, path, rows.length)
      const doubt = await checkUntouched(path, rows, sinceClose, verdict)
      if (doubt !== undefined) onDoubt?.(doubt)
      if (await copyIfSparse(writing, path)) {
        opened.pop()!.close()
        return await DatabaseFile.open(path, driver, options, waits, onDoubt)
      }
      // A copy by hand may have another journal mode. The first read creates the WAL.
      writing.exec('pragma journal_mode = wal; select 1 from _rxraft limit 0')
      // Fails if a lack of descriptors has made SQLite open a file for reading only.
      writing.exec('begin immediate; rollback')
      const reading = connect()
      reading.exec('pragma query_only = on')
      const fds = {
        main: await openFile(path),
        wal: await openFile(`${path}-wal`),
        shm: await openFile(`${path}-shm`),
        sums: await openFile(sumsFileOf(path), O_RDWR | O_CREAT),
      }
      // The last process may have ended in a transaction that filled the disk.
      trimWal(fds.wal, writing)
      const pages = new Pages(path, fds, found)
      await pages.begin()
      await syncDirectory(nodeFileSystem, dirname(path))
      return new DatabaseFile(path, driver, writing, reading, fds, pages, options, waits)
    } catch (error) {
      for (const resource of opened.reverse()) await resource.close()
      noteUnlocked(driver.name, path)
      throw error
    }
  }

  private constructor(
    private readonly path: string,
    private readonly driver: Driver,
    private readonly writing: Connection,
    private readonly reading: Connection,
    /** They stay open as long as the connections: closing any descriptor of a file drops the process's locks on it. */
    private readonly fds: Descriptors,
    private readonly pages: Pages,
    options: SqliteOptions<C, R, never, unknown>,
    private readonly waits: Waits,
  ) {
    this.writer = new Writer(writing, path, options, driver)
    this.#reader = new Guard(reading)
    this.#files = new OpenFiles(path)
    this.#shrinker = new Shrinker(writing)
    this.#redo = new Redo(this.writer, waits, () => this.#rollBack())
    this.#scans = new Scans(
      () => this.#beginRead(),
      () => sizeOf(fds.wal),
    )
    if (driver.needsProofreading) this.#proofreader = new Proofreader(path, fds.main, fds.wal)
    const checkpointer = new Checkpointer(driver, path, waits, {
      copying: (copy) => pages.copying(copy),
      check: (frames) => this.#checkCopy(frames),
    })
    this.#checkpointer = checkpointer
    this.#wal = new Wal(
      {
        run: (mode) =>
          pages.during(() =>
            this.#files.shorten(() => checkpointer.run(mode, this.#closing.signal)),
          ),
        close: () => checkpointer.close(),
      },
      this.writer,
    )
  }

  /** Writes at once, or after the end of a checkpoint. A repeated transaction calls `again`. */
  write<T>(work: (writer: Writer<C, R>) => T, again = work): Awaitable<T> {
    const run = () => this.#redo.run(this.#callOf(work), this.#callOf(again))
    const checking = this.pages.guard(this.writer.isInTransaction)
    return checking ? checking.then(() => this.#afterPause(run)) : this.#afterPause(run)
  }

  /** Throws if the files are damaged. Returns a promise if they have to be read to know that. */
  guard(): Promise<void> | undefined {
    const fail = (cause: unknown): never => {
      throw checkingError(this.path, this.#damageBehind(cause) ?? cause)
    }
    try {
      this.writer.checkSoleWriter()
      return this.pages.guard(this.writer.isInTransaction)?.catch(fail)
    } catch (cause) {
      return fail(cause)
    }
  }

  async #checkCopy(frames: Frames): Promise<void> {
    await this.#proofreader?.check(frames)
    await this.pages.check(frames)
  }

  /** A closure of its own: `again` stays until the commit, and must not keep `work` with its commands. */
  #callOf<T>(work: (writer: Writer<C, R>) => T): () => T {
    return () => this.#write(work)
  }

  #afterPause<T>(run: () => T | Promise<T>): Awaitable<T> {
    const { pause } = this.#wal
    return pause === undefined ? run() : pause.then(run)
  }

  /** Gives back the space of a failed transaction: the log needs it, and so does a start that skips the entry. */
  #rollBack(): void {
    this.writer.rollbackAfterFault()
    this.#files.check()
    this.#files.setWalSize(trimWal(this.fds.wal, this.writing))
    this.pages.afterWrite()
  }

  #write<T>(work: (writer: Writer<C, R>) => T): T {
    try {
      if (this.#reader.corruption !== undefined) throw this.#reader.corruption
      return work(this.writer)
    } catch (error) {
      throw this.#damageBehind(error) ?? error
    }
  }

  /** An error of corruption can also come from a command, on all servers. They must not all discard their files. */
  #damageBehind(error: unknown): DatabaseDamaged | undefined {
    if (!isCorruption(error) || this.#isSound()) return undefined
    return this.pages.condemn(messageOf(error))
  }

  #isSound(): boolean {
    try {
      return findingOn(this.reading) === undefined
    } catch (error) {
      return !isCorruption(error)
    }
  }

  commit(rows: readonly DurableWrite[]): Awaitable<void> {
    return this.#afterPause(() => this.#redo.commit(() => this.#commit(rows), rows))
  }

  #commit(rows: readonly DurableWrite[]): void {
    this.#write((writer) => {
      this.#files.check()
      writer.commit(rows)
      const hasShrunk = this.#shrink()
      if (writer.schemaWrites !== this.#schemaWrites) this.#reloadSchema()
      const size = sizeOf(this.fds.wal)
      this.#files.setWalSize(size)
      this.pages.afterWrite()
      this.#wal.afterCommit(size, hasShrunk)
    })
  }

  /** Moving pages takes space in the WAL. During a shortage a later commit does it. */
  #shrink(): boolean {
    try {
      return this.#shrinker.step()
    } catch (error) {
      if (!this.waits.mayPass(error)) throw error
      this.#rollBack()
      return false
    }
  }

  /** A connection prepares statements for the old schema until it has read from the file. */
  #reloadSchema(): void {
    this.#schemaWrites = this.writer.schemaWrites
    this.#reader.clearCache()
    this.reading.exec('select 1 from _rxraft limit 0')
  }

  read<T>(use: (db: ReadonlyDatabase, guard: Guard) => T): T | Promise<T> {
    const checking = this.guard()
    if (checking !== undefined) return checking.then(() => this.read(use))
    try {
      return this.#reader.lend(use, this.#reader, undefined)
    } catch (error) {
      const { corruption } = this.#reader
      throw (corruption && this.#damageBehind(corruption)) ?? error
    }
  }

  hash(): Promise<number> {
    return hashDatabase(this.reading)
  }

  scan(share: number): Promise<number | string> {
    return this.#scans.start(share)
  }

  /** The WAL is enough: SQLite syncs the main file before it overwrites a frame. */
  async sync(): Promise<void> {
    this.writer.checkSoleWriter()
    await promisify((done) => backgroundFileSystem.datasync(this.fds.wal, done))
    this.#files.check()
  }

  /** Needs no second copy on disk: while a read transaction is open, later commits only lengthen the WAL. */
  async snapshot(): Promise<DurableSnapshot> {
    try {
      const { log, checkpointed } = await this.#wal.freeze()
      const main = { fd: this.fds.main, size: sizeOf(this.fds.main) }
      const frameBytes = frameBytesOf(this.writing)
      // A reader of another program keeps newer frames out of the main file.
      const walSize = log === checkpointed ? 0 : WAL_HEADER_BYTES + log * frameBytes
      const { finding: broken } = await this.#checkpointer.beginCheck()
      const finding = unobserved(broken.then((it) => it ?? this.pages.findDamage()))
      const frozen = await this.waits.run(() => this.#beginRead())
      const snapshot = snapshotOf(main, { fd: this.fds.wal, size: walSize }, () => {
        frozen.close()
        this.#wal.thaw()
      })
      return { ...snapshot, check: () => finding }
    } catch (error) {
      this.#wal.thaw()
      throw error
    }
  }

  #beginRead(): Connection {
    const connection = this.driver.connect(this.path)
    try {
      connection.exec('begin; select 1 from _rxraft limit 0')
      return connection
    } catch (error) {
      connection.close()
      throw error
    }
  }

  #checkpointHere(): Frames {
    const [, log, checkpointed] = this.writing
      .prepare('pragma wal_checkpoint(passive)')
      .rows([])[0]!
    return { log: Number(log), checkpointed: Number(checkpointed) }
  }

  async close(isReplaced = false): Promise<void> {
    this.#closing.abort()
    await this.#scans.close()
    await this.#wal.close()
    this.pages.close()
    let rows: DurableRow[] | undefined
    try {
      this.writer.rollback()
      this.writer.checkSoleWriter()
      await this.#checkCopy(this.#checkpointHere())
      // libsql closes a connection, and empties the WAL, only when its statements are garbage collected.
      this.writing.exec('pragma busy_timeout = 0; pragma wal_checkpoint(truncate)')
      rows = this.writer.rows()
    } catch {
      // After a foreign write or on a full disk the WAL stays, and the next start reads it.
    }
    this.reading.close()
    this.writing.close()
    this.writer.close()
    noteUnlocked(this.driver.name, this.path)
    await Promise.all(Object.values({ ...this.fds }).map((fd) => nodeFileSystem.close(fd)))
    await dropSumsIfDamaged(this.path).catch(() => {})
    // Without the record, the next start is like one after a crash.
    if (rows !== undefined && !isReplaced && this.pages.damage === undefined)
      await recordClose(this.path, rows, this.pages.digest()).catch(() => {})
  }
}
